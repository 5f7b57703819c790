"""Files that hold the parameters of a model without arguments, and the edits that a user makes there.

Each has `beds` and `rate`, which a run sets, and other beds, which must keep their value.
"""

from typing import NamedTuple

BEDS, RATE, SEED = 3, 0.5, 4242
"""The values in the user's file."""


class Format(NamedTuple):
    """How values are written, and how a model reads them."""

    text: str
    """The line with `<seed>` is left out if the seed gets to the model in another way."""
    keys: tuple[str, str]
    """The names of `beds` and `rate` after `parameters.`."""
    python: str = ""
    """An expression for a dictionary with `ward`, `annex` and `run`."""


NESTED = ("ward.beds", "ward.rate")
PARAMETER_FILES = {
    "json": Format(
        '{\n  "annex": {"beds": 3},\n  "run": {"seed": <seed>},\n'
        '  "ward": {"beds": <beds>, "rate": <rate>}\n}\n',
        NESTED,
        "json.loads(Path(HOLDER).read_text())",
    ),
    "yaml": Format(
        "# beds: 3\nannex:\n  beds: 3\nrun: {seed: <seed>}\n"
        "ward:\n  beds: <beds>  # staffed\n  rate: <rate>\n",
        NESTED,
        "yaml.safe_load(Path(HOLDER).read_text())",
    ),
    "toml": Format(
        "run.seed = <seed>\n\n[annex]\nbeds = 3\n\n[ward]\nbeds = <beds>  # staffed\nrate = <rate>\n",
        NESTED,
        "tomllib.loads(Path(HOLDER).read_text())",
    ),
    "ini": Format(
        "[annex]\nbeds=3\n\n[run]\nname = base\nseed = <seed>\n\n[ward]\nbeds = <beds>\nrate: <rate>\n",
        NESTED,
        "(parser := configparser.ConfigParser()).read(HOLDER) and parser",
    ),
    "py": Format(
        "annex = {'beds': 3}\nrun = {'seed': <seed>}\nward = {'beds': <beds>, 'rate': <rate>}\n",
        NESTED,
        "vars(importlib.import_module(HOLDER[:-3].replace('/', '.')))",
    ),
}
PLAIN = "ANNEX_BEDS = 3\nBEDS = <beds>  # BEDS = 3\nSEED = <seed>\nRATE: float = <rate>\n"
CONSTANTS = {
    "constants": Format(PLAIN, ("BEDS", "RATE")),
    "constants of main": Format(PLAIN, ("BEDS", "RATE")),
    "constants of a class": Format(PLAIN, ("G.BEDS", "G.RATE")),
    "notebook": Format(PLAIN, ("BEDS", "RATE")),
}
TEMPLATE = Format("annex=3 beds=<beds> rate=<rate>\ntag=<seed>\n", ("beds", "ward.rate"))
FORMATS = PARAMETER_FILES | CONSTANTS | {"template": TEMPLATE}


class Holder(NamedTuple):
    """The file with a model's parameters, and their values in the runs."""

    kind: str
    path: str
    beds: int
    rate: float
    has_seed: bool
    is_read_at_import: bool
    is_read_only: bool

    @property
    def overrides(self):
        """What tells quorumlab the file and the values."""
        beds, rate = FORMATS[self.kind].keys
        return {
            "parameter_file": self.path if self.kind in PARAMETER_FILES else None,
            "templates": f"[{self.path}]" if self.kind == "template" else None,
            f"parameters.{beds}": self.beds,
            f"parameters.{rate}": self.rate,
        }

    def text(self):
        """Return the lines with the values, as the user has them."""
        if self.kind == "template":
            return self._filled("{{beds}}", "{{ ward.rate }}", "{{seed}}")
        return self._filled(BEDS, RATE, SEED)

    def replacements(self, seed):
        """Return the old and the new text of each line that the user changes for a run.

        >>> Holder("template", "model.sh", 5, 0.25, True, False, False).replacements(7)[1]
        ('tag={{seed}}', 'tag=7')
        """
        lines = (self.text().splitlines(), self._filled(self.beds, self.rate, seed).splitlines())
        return [(old, new) for old, new in zip(*lines, strict=True) if old != new]

    def _filled(self, beds, rate, seed):
        lines = FORMATS[self.kind].text.splitlines(keepends=True)
        text = "".join(line for line in lines if self.has_seed or "<seed>" not in line)
        for field, value in (("<beds>", beds), ("<rate>", rate), ("<seed>", seed)):
            text = text.replace(field, str(value))
        return text

    def __str__(self):
        traits = {
            "with the seed": self.has_seed,
            "read at import": self.is_read_at_import,
            "read-only": self.is_read_only,
        }
        chosen = [text for text, is_chosen in traits.items() if is_chosen]
        return ", ".join([f"{self.kind} in {self.path}", f"{self.beds} beds", *chosen])
