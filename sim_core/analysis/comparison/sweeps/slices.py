"""What may be claimed about a factor of a grid: only what holds at every value of the others.

The tests in `grid.py` say *whether* a factor matters. Its mean curve over all other factors does
not say *how*. If the best stock follows the demand, that curve peaks at a middling stock, which is
best for almost no demand. So we look at the curve in each *slice*: at each value of the *partners*,
the factors that this one interacts with. A partner with many values is cut into ranges (`slicing.py`).
Slices with the same shape are joined into one claim.

    slices of dose                                   claims
    treated=false: flat; true: rises                 rises only where treated is true
    age=20: rises; 40: rises; 60: peaks at 3         rises where age is 20 to 40; peaks at 3 where it is 60
    peaks at 1, 2, 3 for demand=1, 2, 3              peaks at a higher value as demand rises

Each claim is then checked in all slices of its region, also those of factors that merely may
interact. If a slice cannot confirm it, the claim says "on average". If the noise could hide a fall
within a rise, it says "overall". An optimum is claimed on average only over the values of a range.

`_Describer.claims` takes these steps for one factor in one block, and `joining.py` joins the blocks:

1. `_kinds` gives each slice a `Kind`: its shape, and the level of its peak or dip.
2. `_by_slices` tries the simplest account first: one claim for the whole grid, then a turn that
   moves with a partner, and then one claim for each kind. The region of such a claim is a *box*,
   which is a set of levels of each partner. It grows from the strongest slice of that kind (`_box`).
3. `_claim` checks the claim in the slices of its region, and weakens it where they do not bear it
   out. It then adds where the change happens (`thresholds.py`).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import starmap

import numpy as np

from quorumlab.sim_core.analysis.comparison.sweeps.curve_checks import (
    NOTABLE,
    Kind,
    best_level,
    confirms,
    contradicts,
    is_highest,
    is_steady,
    is_turn,
    is_within,
    moves_steadily,
    p_of_any_change,
    strongest_of,
    thresholds_of,
    turn_of,
    turns_back,
    without_doubtful_turn,
)
from quorumlab.sim_core.analysis.comparison.sweeps.curve_claims import (
    Condition,
    CurveClaim,
    Description,
    Extreme,
    FactorClaim,
    MovingTurn,
)
from quorumlab.sim_core.analysis.comparison.sweeps.effect import (
    Block,
    FactorEffect,
    Mean,
    Response,
    Sweep,
)
from quorumlab.sim_core.analysis.comparison.sweeps.joining import joined
from quorumlab.sim_core.analysis.comparison.sweeps.lines import is_complete
from quorumlab.sim_core.analysis.comparison.sweeps.ranges import is_fine
from quorumlab.sim_core.analysis.comparison.sweeps.shapes import (
    MONOTONE_SHAPES,
    TURNS,
    Shape,
    has_waves,
    landmarks_of,
    pairwise,
)
from quorumlab.sim_core.analysis.comparison.sweeps.slicing import Place, Slicing
from quorumlab.sim_core.analysis.comparison.sweeps.surface import Curve, Surface
from quorumlab.sim_core.analysis.comparison.sweeps.thresholds import (
    FLAT_PARTS,
    holds,
    jump_beside_a_turn,
    stretches_of,
)
from quorumlab.sim_core.analysis.events import ROUNDING

MAY_INTERACT = 0.15
"""A claim is checked in the slices of a factor if their interaction has a smaller p-value."""
MAY_INTERACT_WITH_GAPS = 0.3
"""The same for lines with different values. The test of an interaction sees only their overlap."""
FLAT = 0.15
"""A slice is flat if it is known to have at most this share of the largest slice's change."""
DOUBT = 0.4
"""A rise is "overall" unless an interval with this error rate rules out a setback."""
MAX_CLAIMS = 3
FEWEST_ON_A_RIDGE = 3
MAX_QUOTED_PARTS = 6


def description_of(sweep: Sweep, response: Response) -> Description:
    """Return the claims about each factor of a grid that matters."""
    if response.surface is None:
        return Description({}, None)
    claims: dict[str, list[FactorClaim]] = {}
    named: set[str] = set()
    for axis in sweep.axes(response):
        name = sweep.layout.factors[axis].name
        of_blocks = _claims_of_blocks(response, axis)
        own = [claim for _, found in of_blocks for claim in found]
        # If earlier claims have told a factor's part as a condition, its own slices would only
        # tell the same story again, in a more roundabout way.
        if own and (all(map(_is_plain, own)) or name not in named):
            claims[name] = [_without_repeats(claim, claims) for claim in joined(of_blocks, axis)]
            named.update(each for claim in own for each in claim.conditions)
    every = [claim for own in claims.values() for claim in own]
    turns = [claim.shape for claim in every if isinstance(claim, MovingTurn)]
    # The mean curve of such a factor has a turn, but not all its slices have it there.
    vague = [
        c.factor for c in every if isinstance(c, CurveClaim) and c.is_average and c.turn is None
    ]
    mean_shapes = [response.effects[sweep.layout.axis(name)].shape for name in vague]
    turns += [shape for shape in mean_shapes if shape in TURNS]
    return Description(claims, _extreme_of(response.surface, turns[0]) if turns else None)


def _is_plain(claim: FactorClaim) -> bool:
    """Return whether a claim has no conditions, and holds in each slice or gives a direction."""
    if not isinstance(claim, CurveClaim) or claim.where:
        return False
    return not claim.is_average or claim.shape in MONOTONE_SHAPES


def _without_repeats(claim: FactorClaim, earlier: dict[str, list[FactorClaim]]) -> FactorClaim:
    """Describe an interaction only once, with the first of its two factors."""
    told = {name for name, own in earlier.items() for c in own if claim.factor in c.partners}
    if isinstance(claim, MovingTurn) or not claim.partners - claim.conditions <= told or not told:
        return claim
    return replace(claim, strongest=None, thresholds=())


def claims_on(response: Response, axis: int) -> list[FactorClaim]:
    """Return what holds of one factor. The list is empty if it has no finding, or none with a shape."""
    return joined(_claims_of_blocks(response, axis), axis)


def _claims_of_blocks(response: Response, axis: int) -> list[tuple[Block, list[FactorClaim]]]:
    blocks = [block for block in response.blocks if axis in block.axes]
    for block in blocks:
        if axis not in block.claims:
            block.claims[axis] = _Describer(block, axis, response.column.alpha).claims()
    return [(block, block.claims[axis]) for block in blocks]


def _extreme_of(surface: Surface, shape: Shape) -> Extreme | None:
    """Return the highest or lowest point, unless a point beyond its neighbours may be as extreme."""
    means = surface.means
    factors = surface.layout.factors
    cell = int(means.values.argmax() if shape == Shape.PEAKS else means.values.argmin())
    is_far = (np.abs(surface.codes - surface.codes[cell]) > 1).any(axis=1)
    errors = np.sqrt(means.variances + means.variances[cell])
    if (np.abs(means.values - means.values[cell]) <= 2 * errors + ROUNDING)[is_far].any():
        return None
    settings = {f.name: f.levels[k] for f, k in zip(factors, surface.codes[cell], strict=True)}
    return Extreme(shape, settings, float(means.values[cell]) * surface.scale)


class _Describer:
    """Finds the claims about one factor in one of its blocks."""

    def __init__(self, block: Block, axis: int, alpha: float) -> None:
        self._surface = block.surface
        self._axis = axis
        self._alpha = alpha
        self._factors = self._surface.layout.factors
        self._factor = self._factors[axis]
        effects = [each for each in block.effects if self._factor.name in each.factors]
        self._own = effects[0]
        pairs = sorted(effects[1:], key=lambda each: -each.share)
        self._partners = [self._other(pair) for pair in pairs if pair.is_shown]
        may_interact = MAY_INTERACT if is_complete(self._surface.codes) else MAY_INTERACT_WITH_GAPS
        self._suspects = [
            self._other(pair)
            for pair in pairs
            if not (pair.is_shown or pair.is_zero) and pair.is_estimable
            if pair.p is None or pair.p < may_interact
        ]
        # What interacts with a partner may interact with both together, which no test covers.
        names = {self._factors[axis].name for axis in self._partners}
        shown = (effect for effect in block.effects if effect.is_shown)
        linked = {name for e in shown if names & {*e.factors} for name in e.factors}
        self._suspects += [
            other
            for other, factor in enumerate(self._factors)
            if factor.name in linked and other not in (axis, *self._partners, *self._suspects)
        ]
        self._everywhere = np.ones(len(self._surface.codes), dtype=bool)
        self._slicing = Slicing(self._surface, axis, alpha)

    def _other(self, pair: FactorEffect) -> int:
        (name,) = set(pair.factors) - {self._factor.name}
        return self._surface.layout.axis(name)

    def claims(self) -> list[FactorClaim]:
        has_own = self._own.is_shown or self._own.unconfirmed is not None
        whole = self._surface.curve(self._axis, self._everywhere)
        if whole is None or not (has_own or self._partners):
            return []
        found: list[FactorClaim] = []
        # If all partners together give too many shapes, the strongest alone may tell the story.
        for partners in filter(None, dict.fromkeys([(*self._partners,), (*self._partners[:1],)])):
            found = self._by_slices(partners, has_own=has_own)
            if found:
                return found
        if has_own:
            shape = without_doubtful_turn(whole, self._own.unconfirmed or self._own.shape)
            found = [self._claim(Kind(shape, turn_of(whole, shape)), whole, ())]
        return found

    def _by_slices(self, partners: Sequence[int], *, has_own: bool) -> list[FactorClaim]:
        """Return a claim for each shape among the slices, or none if one curve says as much."""
        slices = self._slicing.curves(partners)
        kinds = self._kinds(slices)
        clear = {
            p: kind for p, kind in kinds.items() if kind.shape not in (Shape.NONE, Shape.UNCLEAR)
        }
        has_flat = any(kind.shape == Shape.NONE for kind in kinds.values())
        distinct = set(clear.values())
        if not distinct:
            return []
        if has_own and not has_flat and [kind.shape for kind in distinct] == [self._own.shape]:
            everywhere = self._surface.curve(self._axis, self._everywhere)
            assert everywhere is not None
            claim = self._claim(next(iter(distinct)), everywhere, ())
            if claim.turn is not None or claim.shape in MONOTONE_SHAPES:
                return [claim]
        if len(partners) == 1 and (moving := self._moving_turn(partners[0], slices, kinds)):
            return [moving]
        if len(distinct) > MAX_CLAIMS and len(partners) > 1:
            return []
        found = []
        strongest_first = sorted(clear, key=lambda place: -np.ptp(slices[place].judged.values))
        for kind in list(dict.fromkeys(map(clear.__getitem__, strongest_first)))[:MAX_CLAIMS]:
            seed = next(place for place in strongest_first if clear[place] == kind)
            box = self._box(partners, kinds, seed)
            is_alone = all(own.shape == Shape.NONE or _is_in(p, box) for p, own in kinds.items())
            claim = self._in_box(kind, partners, box)
            found.append((box, replace(claim, is_only_there=is_alone and bool(claim.where))))
        return [claim for _, claim in sorted(found, key=lambda pair: pair[0])]

    def _kinds(self, slices: dict[Place, Curve]) -> dict[Place, Kind]:
        largest = max((np.ptp(curve.judged.values) for curve in slices.values()), default=0.0)
        shapes = {p: self._shape(curve, largest, len(slices)) for p, curve in slices.items()}
        kinds = {p: Kind(shape, turn_of(slices[p], shape)) for p, shape in shapes.items()}
        for shape in set(shapes.values()):
            # Turns that cannot be told apart are the same. The one that suits most slices goes first.
            left = [p for p in slices if shapes[p] == shape and kinds[p].turn is not None]
            while left:
                suited = {
                    turn: [p for p in left if is_turn(slices[p], shape, turn)]
                    for turn in dict.fromkeys(kinds[p].turn for p in left)
                }
                turn = max(suited, key=lambda each: len(suited[each]))
                kinds |= dict.fromkeys(suited[turn], Kind(shape, turn))
                left = [p for p in left if p not in suited[turn]]
        return kinds

    def _shape(self, curve: Curve, largest: float, n_slices: int) -> Shape:
        """Return the shape of a slice, `NONE` if it is flat, or `UNCLEAR`."""
        moves = pairwise(curve.judged)[0]
        is_flat = is_within(moves, FLAT * largest)
        if self._surface.is_by_ratios:  # a slice of large values can hide much in a small ratio
            slices = self._slicing.curves(self._partners[:1]).values()
            most = max((np.ptp(each.means.values) for each in slices), default=0.0)
            is_flat = is_flat and is_within(pairwise(curve.means)[0], FLAT * most)
        if p_of_any_change(curve) < self._alpha / n_slices:
            shape = without_doubtful_turn(curve, curve.shape(self._alpha))
            is_notable = np.ptp(curve.judged.values) > NOTABLE * largest
            if not is_flat or is_notable or shape == self._own.shape:
                return shape
        return Shape.NONE if is_flat else Shape.UNCLEAR

    def _box(
        self, partners: Sequence[int], kinds: dict[Place, Kind], seed: Place
    ) -> list[list[int]]:
        """Return each partner's parts in a block of slices that all have the kind of `seed`.

        The parts of a fine partner are neighbours, unless those between them are known to be flat.
        A list of scattered ranges is mostly noise.
        """
        box = [[code] for code in seed]
        for k in reversed(range(len(partners))):  # the weakest partner may drop out of the words
            may_skip = not is_fine(self._surface, partners[k])
            for code in sorted({place[k] for place in kinds}, key=lambda c: abs(c - seed[k])):
                layer = [*box[:k], [code], *box[k + 1 :]]
                are_alike = all(kinds[p] == kinds[seed] for p in kinds if _is_in(p, layer))
                gap = {*range(code + 1, box[k][0]), *range(box[k][-1] + 1, code)}
                is_next = may_skip or all(
                    kinds[p].shape == Shape.NONE for p in kinds if p[k] in gap
                )
                if code not in box[k] and are_alike and is_next:
                    box[k] = sorted([*box[k], code])
        return box

    def _in_box(self, kind: Kind, partners: Sequence[int], box: list[list[int]]) -> CurveClaim:
        cells = self._everywhere.copy()
        where = []
        for partner, codes in zip(partners, box, strict=True):
            own = self._slicing.parts(partner)
            if not np.isin(own, codes).all():
                cells &= np.isin(own, codes)
                levels = self._slicing.levels(partner, codes)
                where.append(Condition(self._factors[partner].name, levels))
        curve = self._surface.curve(self._axis, cells)
        assert curve is not None
        return self._claim(kind, curve, tuple(where))

    def _claim(self, kind: Kind, curve: Curve, where: tuple[Condition, ...]) -> CurveClaim:
        """Return the claim about the mean curve of a region, as far as its slices bear it out."""
        others = [*self._partners, *self._suspects]
        parts = self._slicing.within(others, curve.cells)
        is_confirmed = bool(parts) and (not others or all(confirms(c, kind) for c in parts))
        is_confirmed = is_confirmed and not self._has_exception(kind, curve, len(others))
        # A curve that is pieced together from shorter lines shows a shape that none of them may have.
        is_pieced = not curve.is_on_a_line(landmarks_of(kind.shape, curve.judged.values))
        is_confirmed = is_confirmed and not is_pieced
        shape, turn = kind
        if not is_confirmed and turn is not None:
            shape = Shape.DIFFERS
            turn = None
        if shape in MONOTONE_SHAPES and turns_back(curve, shape):
            shape = Shape.DIFFERS
        # A range may have values at which the claim is false, but too weakly so to be split off.
        singles = self._slicing.single_values(others, curve.cells)
        is_average = not is_confirmed or not all(confirms(each, kind) for each in singles)
        is_average = is_average and curve.has_several_lines
        places = landmarks_of(shape, curve.judged.values)
        if turn is not None:
            places[1] = curve.levels.index(turn)
        levels = [curve.levels[place] for place in places]
        claim = CurveClaim(
            self._factor.name,
            shape,
            where,
            is_average=is_average,
            turn=turn,
            landmarks=tuple(map(Mean, levels, curve.quoted(places))),
            has_waves=shape == Shape.DIFFERS
            and self._factor.is_number
            and has_waves(curve.judged.values),
            quoted_where=tuple(starmap(Condition, curve.quoted_only_where(places).items())),
            of_each_part=self._of_each_part(curve),
        )
        if shape == Shape.DIFFERS and turn is not None:
            # Slices whose best values cannot be told apart are joined, so that noise is not told as
            # an interaction. The words must then allow for what the table shows.
            named = self._slicing.within(self._partners, curve.cells)
            is_always_highest = all(is_highest(each, turn) for each in (curve, *named, *parts))
            claim = replace(claim, has_close_rival=not is_always_highest)
        if shape in MONOTONE_SHAPES:
            stretches = [] if is_pieced else stretches_of(curve)
            if others:
                changing = [part for part in parts if confirms(part, kind)]
                stretches = [
                    each
                    for each in stretches
                    if changing and all(holds(each, c, doubt=1) for c in changing)
                ]
            # A claim about the average says nothing about setbacks in single slices.
            are_parts_steady = is_average or all(is_steady(c, shape, 1) for c in parts)
            is_monotone = are_parts_steady and is_steady(curve, shape, DOUBT)
            claim = replace(claim, stretches=tuple(stretches), is_overall=not is_monotone)
        elif is_confirmed and self._factor.is_number:
            jump = jump_beside_a_turn(curve)
            if jump and all(holds(jump, part, doubt=1) for part in parts):
                claim = replace(claim, stretches=(jump,))
        return self._with_differences(claim, curve, (places[0], places[-1]))

    def _of_each_part(self, curve: Curve) -> tuple[Mean, ...]:
        """Return the means of a few scenarios, unless some of their points have no result."""
        is_few = self._factor.is_of_parts and len(curve.levels) <= MAX_QUOTED_PARTS
        if not (is_few and is_complete(self._surface.codes)):
            return ()
        return tuple(map(Mean, curve.levels, (curve.means.values * self._surface.scale).tolist()))

    def _has_exception(self, kind: Kind, curve: Curve, n_checked: int) -> bool:
        """Return whether a single line of the grid clearly contradicts a claim.

        Three factors can interact although no two of them do, as when a factor helps only if two
        switches agree. No test of pairs sees that.
        """
        others = [axis for axis in range(len(self._factors)) if axis != self._axis]
        if len(others) < 2 or len(others) == n_checked:
            return False
        lines = self._slicing.within(others, curve.cells)
        return any(contradicts(line, kind, self._alpha / len(lines)) for line in lines)

    def _with_differences(
        self, claim: CurveClaim, curve: Curve, ends: tuple[int, int]
    ) -> CurveClaim:
        """Add how slices with the same shape differ: where they change, or else how much."""
        if claim.shape in TURNS or (claim.shape == Shape.DIFFERS and self._factor.is_number):
            return claim
        for partner in self._partners:
            factor = self._factors[partner]
            codes = self._slicing.parts(partner)
            curves = {
                self._slicing.value(partner, code): own
                for code in np.unique(codes[curve.cells])
                if (own := self._surface.curve(self._axis, curve.cells & (codes == code)))
            }
            if len(curves) < 2 or any(own.levels != curve.levels for own in curves.values()):
                continue
            is_sole = len(self._partners) == 1
            if is_sole and (found := thresholds_of(factor.name, curves, claim.shape)):
                kept = [each for each in claim.stretches if each.part in FLAT_PARTS]
                return replace(claim, thresholds=found, stretches=tuple(kept))
            has_ranges = is_fine(self._surface, partner)
            strongest = strongest_of(factor.name, curves, ends, self._alpha, has_ranges=has_ranges)
            if strongest:
                return replace(claim, strongest=strongest)
        return claim

    def _moving_turn(
        self, partner: int, slices: dict[Place, Curve], kinds: dict[Place, Kind]
    ) -> MovingTurn | None:
        """Return a turn that moves one way with a numeric partner. At the edge, it is a rise or a fall."""
        other = self._factors[partner]
        shapes = {kind.shape for kind in kinds.values()}
        turns = shapes & set(TURNS)
        where: tuple[Condition, ...] = ()
        if turns and is_fine(self._surface, partner):
            # A ridge may fade out towards an end of the partner, and noise may blur it on its way.
            shapes &= {*TURNS, *MONOTONE_SHAPES}
            clear = [place for place, kind in kinds.items() if kind.shape in shapes]
            kept = {place: c for place, c in slices.items() if clear[0] <= place <= clear[-1]}
            if len(kept) < FEWEST_ON_A_RIDGE:
                return None
            if len(kept) < len(slices):
                levels = self._slicing.levels(partner, [part for (part,) in kept])
                where = (Condition(other.name, levels),)
            slices = kept
        if len(turns) != 1 or not other.is_number or not shapes <= {*turns, *MONOTONE_SHAPES}:
            return None
        if len({tuple(curve.levels) for curve in slices.values()}) > 1:
            return None  # the best value of a shorter slice may only be its end
        (shape,) = turns
        best = [best_level(curve, shape) for curve in slices.values()]
        n_inner = len({kind.turn for kind in kinds.values()} - {None})
        is_steady = best in (sorted(best), sorted(best, reverse=True))
        if is_fine(self._surface, self._axis):  # noise often moves a turn to a neighbouring value
            is_steady = moves_steadily(list(slices.values()), shape)
        if not is_steady or (n_inner < 2 and len(set(best)) < 3):
            return None
        others = [*self._partners, *self._suspects]
        ends = [*slices.items()]
        found = []
        for (code,), curve in (ends[0], ends[-1]):
            parts = self._slicing.within(others, curve.cells)
            if not parts or not all(
                is_turn(part, shape, best_level(curve, shape)) for part in parts
            ):
                return None
            found.append((self._slicing.value(partner, code), best_level(curve, shape)))
        return MovingTurn(self._factor.name, shape, other.name, found[0], found[1], where)


def _is_in(place: Place, box: Sequence[Sequence[int]]) -> bool:
    return all(code in codes for code, codes in zip(place, box, strict=True))
