"""Make claims about a factor of a grid that hold at every value of the other factors.

The tests in `grid.py` decide *whether* a factor matters. Its mean curve over all other factors does
not show *how*. For example, if the best stock follows the demand, the mean curve peaks at a medium
stock, which is best for almost no demand. This module therefore examines the curve in each *slice*,
that is, at each value of the *partners*. The partners are the factors that the described factor
interacts with. A partner with many values is split into ranges (`slicing.py`). Slices with the same
shape are joined into one claim.

    slices of dose                                   claims
    treated=false: flat; true: rises                 rises only where treated is true
    age=20: rises; 40: rises; 60: peaks at 3         rises where age is 20 to 40; peaks at 3 where it is 60
    demand=1 to 5: each peaks at another stock       none: the answer says that the two interact

Each claim is then checked in all slices of its region, including the slices of factors that are
only suspected to interact. If a slice cannot confirm the claim, the claim says "on average". If the
noise could hide a fall within a rise, the claim says "overall". An optimum may be an average only
over the values within a range.

`_Describer.claims` takes these steps for one factor in one block, and `joining.py` joins the blocks:

1. `_kinds` gives each slice a `Kind`: its shape, and the level of its peak or dip.
2. `_by_slices` tries the simplest description first: one claim for the whole grid, and then one
   claim for each kind. The region of such a claim is a *box*, which is a set of levels of each
   partner. The box grows from the strongest slice of that kind (`_box`).
3. `_claim` checks the claim in the slices of its region, and weakens the claim if the slices do not
   support it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import starmap

import numpy as np

from quorumlab.sim_core.inference.sweeps.curve_checks import (
    NOTABLE,
    Kind,
    confirms,
    contradicts,
    is_highest,
    is_steady,
    is_turn,
    is_within,
    p_of_any_change,
    strongest_of,
    turn_of,
    turns_back,
    without_doubtful_turn,
)
from quorumlab.sim_core.inference.sweeps.curve_claims import (
    Condition,
    CurveClaim,
    Description,
    Extreme,
)
from quorumlab.sim_core.inference.sweeps.effect import (
    Block,
    FactorEffect,
    Mean,
    Response,
    Sweep,
)
from quorumlab.sim_core.inference.sweeps.joining import joined
from quorumlab.sim_core.inference.sweeps.lines import is_complete
from quorumlab.sim_core.inference.sweeps.ranges import is_fine
from quorumlab.sim_core.inference.sweeps.shapes import (
    MONOTONE_SHAPES,
    TURNS,
    Shape,
    has_waves,
    landmarks_of,
    pairwise,
)
from quorumlab.sim_core.inference.sweeps.slicing import Place, Slicing
from quorumlab.sim_core.inference.sweeps.surface import Curve, Surface
from quorumlab.sim_core.results.events import ROUNDING

MAY_INTERACT = 0.15
"""A claim is checked in the slices of a factor if their interaction has a smaller p-value."""
MAY_INTERACT_WITH_GAPS = 0.3
"""`MAY_INTERACT` for lines with different values, where only the overlap can be tested."""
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
    claims: dict[str, list[CurveClaim]] = {}
    condition_factors: set[str] = set()
    for axis in sweep.axes_as_drawn(response):
        name = sweep.layout.factors[axis].name
        claims_by_block = _claims_of_blocks(response, axis)
        factor_claims = [claim for _, block_claims in claims_by_block for claim in block_claims]
        # If a factor is already a condition of earlier claims, its own slices would only repeat the
        # same information less directly.
        if factor_claims and (all(map(_is_plain, factor_claims)) or name not in condition_factors):
            claims[name] = [
                _without_repeats(claim, claims) for claim in joined(claims_by_block, axis)
            ]
            condition_factors.update(
                factor for claim in factor_claims for factor in claim.conditions
            )
    # The mean curve of a factor may have a turn that not all of its slices share.
    turn_shapes = [
        response.effects[axis].shape
        for axis in sweep.axes(response)
        if response.effects[axis].shape in TURNS and _hides_turn(claims_on(response, axis))
    ]
    return Description(
        claims, _extreme_of(response.surface, turn_shapes[0]) if turn_shapes else None
    )


def _hides_turn(claims: Sequence[CurveClaim]) -> bool:
    return not claims or any(claim.is_average and claim.turn is None for claim in claims)


def _is_plain(claim: CurveClaim) -> bool:
    """Return whether a claim has no conditions, and holds in each slice or gives a direction."""
    if claim.where:
        return False
    return not claim.is_average or claim.shape in MONOTONE_SHAPES


def _without_repeats(claim: CurveClaim, earlier_claims: dict[str, list[CurveClaim]]) -> CurveClaim:
    """Describe an interaction only once, with the first of its two factors."""
    described_partners = {
        name
        for name, factor_claims in earlier_claims.items()
        for earlier_claim in factor_claims
        if claim.factor in earlier_claim.partners
    }
    if not claim.partners - claim.conditions <= described_partners or not described_partners:
        return claim
    return replace(claim, strongest=None)


def claims_on(response: Response, axis: int) -> list[CurveClaim]:
    """Return the claims about one factor.

    The list is empty if the factor has no finding, or no finding with a shape.
    """
    return joined(_claims_of_blocks(response, axis), axis)


def _claims_of_blocks(response: Response, axis: int) -> list[tuple[Block, list[CurveClaim]]]:
    blocks = [block for block in response.blocks if axis in block.axes]
    for block in blocks:
        if axis not in block.claims:
            block.claims[axis] = _Describer(block, axis, response.column.alpha).claims()
    return [(block, block.claims[axis]) for block in blocks]


def _extreme_of(surface: Surface, shape: Shape) -> Extreme | None:
    """Return the highest or lowest point, unless a non-adjacent point may be as extreme."""
    means = surface.means
    factors = surface.layout.factors
    cell = int(means.values.argmax() if shape == Shape.PEAKS else means.values.argmin())
    is_far = (np.abs(surface.codes - surface.codes[cell]) > 1).any(axis=1)
    errors = np.sqrt(means.variances + means.variances[cell])
    if (np.abs(means.values - means.values[cell]) <= 2 * errors + ROUNDING)[is_far].any():
        return None
    settings = {
        factor.name: factor.levels[code]
        for factor, code in zip(factors, surface.codes[cell], strict=True)
    }
    return Extreme(shape, settings, float(means.values[cell]) * surface.scale)


class _Describer:
    """Finds the claims about one factor in one of its blocks."""

    def __init__(self, block: Block, axis: int, alpha: float) -> None:
        self._surface = block.surface
        self._axis = axis
        self._alpha = alpha
        self._factors = self._surface.layout.factors
        self._factor = self._factors[axis]
        effects = [effect for effect in block.effects if self._factor.name in effect.factors]
        self._own = effects[0]
        pairs = sorted(effects[1:], key=lambda pair: -pair.share)
        self._partners = [self._other(pair) for pair in pairs if pair.is_shown]
        may_interact = MAY_INTERACT if is_complete(self._surface.codes) else MAY_INTERACT_WITH_GAPS
        self._suspects = [
            self._other(pair)
            for pair in pairs
            if not (pair.is_shown or pair.is_zero) and pair.is_estimable
            if pair.p is None or pair.p < may_interact
        ]
        # A factor that interacts with a partner may be part of a three-way interaction, which no
        # test covers.
        partner_names = {self._factors[axis].name for axis in self._partners}
        shown_effects = (effect for effect in block.effects if effect.is_shown)
        linked_names = {
            name
            for effect in shown_effects
            if partner_names & {*effect.factors}
            for name in effect.factors
        }
        self._suspects += [
            other
            for other, factor in enumerate(self._factors)
            if factor.name in linked_names and other not in (axis, *self._partners, *self._suspects)
        ]
        self._everywhere = np.ones(len(self._surface.codes), dtype=bool)
        self._slicing = Slicing(self._surface, axis, alpha)

    def _other(self, pair: FactorEffect) -> int:
        (name,) = set(pair.factors) - {self._factor.name}
        return self._surface.layout.axis(name)

    def claims(self) -> list[CurveClaim]:
        has_own = self._own.is_shown or self._own.unconfirmed is not None
        mean_curve = self._surface.curve(self._axis, self._everywhere)
        if mean_curve is None or not (has_own or self._partners):
            return []
        claims: list[CurveClaim] | None = []
        # If all partners together give too many shapes, the strongest partner alone may suffice.
        for partners in filter(None, dict.fromkeys([(*self._partners,), (*self._partners[:1],)])):
            claims = self._by_slices(partners, has_own=has_own)
            if claims:
                return claims
        if claims is None or not has_own:  # the mean of a ridge has the shape of none of its slices
            return []
        shape = without_doubtful_turn(mean_curve, self._own.unconfirmed or self._own.shape)
        return [self._claim(Kind(shape, turn_of(mean_curve, shape)), mean_curve, ())]

    def _by_slices(self, partners: Sequence[int], *, has_own: bool) -> list[CurveClaim] | None:
        """Return a claim for each shape among the slices, or None if the shapes are too many."""
        slices = self._slicing.curves(partners)
        kinds = self._kinds(slices)
        clear_kinds = {
            place: kind
            for place, kind in kinds.items()
            if kind.shape not in (Shape.NONE, Shape.UNCLEAR)
        }
        has_flat = any(kind.shape == Shape.NONE for kind in kinds.values())
        distinct_kinds = set(clear_kinds.values())
        if not distinct_kinds:
            return []
        if (
            has_own
            and not has_flat
            and [kind.shape for kind in distinct_kinds] == [self._own.shape]
        ):
            mean_curve = self._surface.curve(self._axis, self._everywhere)
            assert mean_curve is not None
            claim = self._claim(next(iter(distinct_kinds)), mean_curve, ())
            if (
                claim.turn is not None
                or claim.shape in MONOTONE_SHAPES
                or not self._factor.is_number
            ):
                return [claim]
        if len(distinct_kinds) > MAX_CLAIMS and (len(partners) > 1 or self._factor.is_number):
            return None
        # Where a turn moves out of the grid, a slice that still has it can pass for a rise or a fall.
        has_turn = any(kind.shape in TURNS for kind in distinct_kinds)
        is_over_numbers = all(self._factors[partner].is_number for partner in partners)
        if has_turn and is_over_numbers and len(distinct_kinds) >= FEWEST_ON_A_RIDGE:
            return None
        boxed_claims = []
        strongest_first = sorted(
            clear_kinds, key=lambda place: -np.ptp(slices[place].judged.values)
        )
        for kind in list(dict.fromkeys(map(clear_kinds.__getitem__, strongest_first)))[:MAX_CLAIMS]:
            seed = next(place for place in strongest_first if clear_kinds[place] == kind)
            box = self._box(partners, kinds, seed)
            is_alone = all(
                slice_kind.shape == Shape.NONE or _is_in(place, box)
                for place, slice_kind in kinds.items()
            )
            claim = self._in_box(kind, partners, box)
            boxed_claims.append((box, replace(claim, is_only_there=is_alone and bool(claim.where))))
        return [claim for _, claim in sorted(boxed_claims, key=lambda pair: pair[0])]

    def _kinds(self, slices: dict[Place, Curve]) -> dict[Place, Kind]:
        largest_change = max(
            (np.ptp(curve.judged.values) for curve in slices.values()), default=0.0
        )
        shapes = {
            place: self._shape(curve, largest_change, len(slices))
            for place, curve in slices.items()
        }
        kinds = {
            place: Kind(shape, turn_of(slices[place], shape)) for place, shape in shapes.items()
        }
        for shape in set(shapes.values()):
            # Merge turns that are indistinguishable, starting with the turn that fits most slices.
            remaining = [
                place
                for place in slices
                if shapes[place] == shape and kinds[place].turn is not None
            ]
            while remaining:
                places_by_turn = {
                    turn: [place for place in remaining if is_turn(slices[place], shape, turn)]
                    for turn in dict.fromkeys(kinds[place].turn for place in remaining)
                }
                turn = max(places_by_turn, key=lambda level: len(places_by_turn[level]))
                kinds |= dict.fromkeys(places_by_turn[turn], Kind(shape, turn))
                remaining = [place for place in remaining if place not in places_by_turn[turn]]
        return kinds

    def _shape(self, curve: Curve, largest_change: float, n_slices: int) -> Shape:
        """Return the shape of a slice, `NONE` if it is flat, or `UNCLEAR`."""
        moves = pairwise(curve.judged)[0]
        is_flat = is_within(moves, FLAT * largest_change)
        if self._surface.is_by_ratios:  # with large values, a small ratio can hide a large change
            slices = self._slicing.curves(self._partners[:1]).values()
            largest_mean_change = max(
                (np.ptp(slice_curve.means.values) for slice_curve in slices), default=0.0
            )
            is_flat = is_flat and is_within(pairwise(curve.means)[0], FLAT * largest_mean_change)
        elif (
            self._surface.has_large_means
        ):  # with small values, a small change can be a large ratio
            slices = self._slicing.curves(self._partners[:1]).values()
            largest_ratio = max(
                (np.ptp(other.means.values) / other.means.values.max() for other in slices),
                default=0.0,
            )
            is_flat = is_flat and is_within(moves, FLAT * largest_ratio * curve.means.values.max())
        if p_of_any_change(curve) < self._alpha / n_slices:
            shape = without_doubtful_turn(curve, curve.shape(self._alpha))
            is_notable = np.ptp(curve.judged.values) > NOTABLE * largest_change
            if not is_flat or is_notable or shape == self._own.shape:
                return shape
        return Shape.NONE if is_flat else Shape.UNCLEAR

    def _box(
        self, partners: Sequence[int], kinds: dict[Place, Kind], seed: Place
    ) -> list[list[int]]:
        """Return each partner's parts in a box of slices that all have the kind of `seed`.

        The parts of a fine partner must be adjacent, unless the parts between them are known to be
        flat. A list of scattered ranges would mostly reflect noise.
        """
        box = [[code] for code in seed]
        for k in reversed(range(len(partners))):  # the weakest partner may then need no condition
            may_skip = not is_fine(self._surface, partners[k])
            for code in sorted({place[k] for place in kinds}, key=lambda part: abs(part - seed[k])):
                layer = [*box[:k], [code], *box[k + 1 :]]
                are_alike = all(
                    kinds[place] == kinds[seed] for place in kinds if _is_in(place, layer)
                )
                gap = {*range(code + 1, box[k][0]), *range(box[k][-1] + 1, code)}
                is_adjacent = may_skip or all(
                    kinds[place].shape == Shape.NONE for place in kinds if place[k] in gap
                )
                if code not in box[k] and are_alike and is_adjacent:
                    box[k] = sorted([*box[k], code])
        return box

    def _in_box(self, kind: Kind, partners: Sequence[int], box: list[list[int]]) -> CurveClaim:
        cells = self._everywhere.copy()
        where = []
        for partner, codes in zip(partners, box, strict=True):
            cell_parts = self._slicing.parts(partner)
            if not np.isin(cell_parts, codes).all():
                cells &= np.isin(cell_parts, codes)
                levels = self._slicing.levels(partner, codes)
                where.append(Condition(self._factors[partner].name, levels))
        curve = self._surface.curve(self._axis, cells)
        assert curve is not None
        return self._claim(kind, curve, tuple(where))

    def _claim(self, kind: Kind, curve: Curve, where: tuple[Condition, ...]) -> CurveClaim:
        """Return the claim about the mean curve of a region, as far as its slices support it."""
        checked_axes = [*self._partners, *self._suspects]
        slices = self._slicing.within(checked_axes, curve.cells)
        is_confirmed = bool(slices) and (
            not checked_axes or all(confirms(slice_curve, kind) for slice_curve in slices)
        )
        is_confirmed = is_confirmed and not self._has_exception(kind, curve, len(checked_axes))
        # A curve that is assembled from shorter lines may have a shape that none of the lines has.
        is_pieced = not curve.is_on_a_line(landmarks_of(kind.shape, curve.judged.values))
        is_confirmed = is_confirmed and not is_pieced
        shape, turn = kind
        if not is_confirmed and turn is not None:
            shape = Shape.DIFFERS
            turn = None
        if shape in MONOTONE_SHAPES and turns_back(curve, shape):
            shape = Shape.DIFFERS
        # The claim may be false at some values of a range, by too little for the range to be split.
        single_value_curves = self._slicing.single_values(checked_axes, curve.cells)
        is_average = not is_confirmed or not all(
            confirms(single, kind) for single in single_value_curves
        )
        is_average = is_average and curve.has_several_lines
        places = landmarks_of(shape, curve.judged.values)
        if turn is not None:
            places[1] = curve.levels.index(turn)
        elif kind.shape in TURNS and is_average and not is_pieced:  # the mean curve has the turn
            places = landmarks_of(kind.shape, curve.judged.values)
        levels = [curve.levels[place] for place in places]
        quoted = curve.quoted(places)
        claim = CurveClaim(
            self._factor.name,
            shape,
            where,
            is_average=is_average,
            turn=turn,
            landmarks=tuple(map(Mean, levels, quoted, strict=True)) if quoted else (),
            has_waves=shape == Shape.DIFFERS
            and self._factor.is_number
            and has_waves(curve.judged.values),
            quoted_where=tuple(starmap(Condition, curve.quoted_only_where(places).items())),
            of_each_part=self._of_each_part(curve),
        )
        if shape == Shape.DIFFERS and turn is not None:
            # Slices whose best values are indistinguishable are joined, so that noise is not
            # reported as an interaction. The wording must then still agree with the means in the
            # table.
            partner_slices = self._slicing.within(self._partners, curve.cells)
            is_always_highest = all(
                is_highest(compared, turn) for compared in (curve, *partner_slices, *slices)
            )
            claim = replace(claim, has_close_rival=not is_always_highest)
        if shape in MONOTONE_SHAPES:
            # A claim about the average says nothing about setbacks in single slices.
            are_slices_steady = is_average or all(
                is_steady(slice_curve, shape, 1) for slice_curve in slices
            )
            is_monotone = are_slices_steady and is_steady(curve, shape, DOUBT)
            claim = replace(claim, is_overall=not is_monotone)
        return self._with_strongest(claim, curve, (places[0], places[-1]))

    def _of_each_part(self, curve: Curve) -> tuple[Mean, ...]:
        """Return the means of a few scenarios, unless some of their points have no result."""
        is_few = self._factor.is_of_parts and len(curve.levels) <= MAX_QUOTED_PARTS
        if not (is_few and is_complete(self._surface.codes)):
            return ()
        return tuple(
            map(
                Mean, curve.levels, (curve.means.values * self._surface.scale).tolist(), strict=True
            )
        )

    def _has_exception(self, kind: Kind, curve: Curve, n_checked: int) -> bool:
        """Return whether a single line of the grid clearly contradicts a claim.

        Three factors can interact although no two of them do, for example if a factor helps only
        when two switches agree. Pairwise tests cannot detect this.
        """
        others = [axis for axis in range(len(self._factors)) if axis != self._axis]
        if len(others) < 2 or len(others) == n_checked:
            return False
        lines = self._slicing.within(others, curve.cells)
        return any(contradicts(line, kind, self._alpha / len(lines)) for line in lines)

    def _with_strongest(self, claim: CurveClaim, curve: Curve, ends: tuple[int, int]) -> CurveClaim:
        """Add the slice with the largest change, if slices of the same shape differ in size."""
        if claim.shape in TURNS or (claim.shape == Shape.DIFFERS and self._factor.is_number):
            return claim
        for partner in self._partners:
            factor = self._factors[partner]
            codes = self._slicing.parts(partner)
            curves = {
                self._slicing.value(partner, code): slice_curve
                for code in np.unique(codes[curve.cells])
                if (slice_curve := self._surface.curve(self._axis, curve.cells & (codes == code)))
            }
            if len(curves) < 2 or any(
                slice_curve.levels != curve.levels for slice_curve in curves.values()
            ):
                continue
            has_ranges = is_fine(self._surface, partner)
            strongest = strongest_of(factor.name, curves, ends, self._alpha, has_ranges=has_ranges)
            if strongest:
                return replace(claim, strongest=strongest)
        return claim


def _is_in(place: Place, box: Sequence[Sequence[int]]) -> bool:
    return all(code in codes for code, codes in zip(place, box, strict=True))
