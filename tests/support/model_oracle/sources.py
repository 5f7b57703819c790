"""The source of a case's model, and what `--model` calls it."""

import json
import re
from textwrap import dedent, indent

from tests.support.model_oracle.cases import COMMAND_LOG
from tests.support.model_oracle.holders import CONSTANTS, PARAMETER_FILES
from tests.support.model_oracle.parts import GENERATORS

MODULES = (
    "configparser glob gzip importlib json numpy mesa os random shutil sqlite3 stat subprocess sys "
    "tomllib yaml zlib"
)
SAW = "saw "
"""Starts the lines in which a model tells stderr what its parts have seen."""

COMMON = """
def write(path, value, mode="w"):
    with open(path, mode) as file:
        file.write(f"{value}\\n")


def below(top):
    return [f"{at}/{name}" for at, folders, files in os.walk(top) for name in folders + files]


def is_compared(line):
    return "workspace" not in line and "__pycache__" not in line


class State:
    def __init__(self, seed, model=None):
        self.numbers = dict.fromkeys(SEEING, 0)
        streams = [[g.random() for _ in range(4)] for g in self.start(seed, model).values()]
        drawn = [number for stream in streams for number in stream]
        self.numbers["twin_draws"] = len(drawn) - len(set(drawn))
        self.tag = int(drawn[0] * 2**32) if seed is None else seed
        self.step = -1
        self.advance()

    def advance(self):
        self.step += 1
        self.numbers |= from_parameters()
        for name, generator in (self.own | self.shared()).items():
            self.numbers[name] = float(generator.random())
        for part, step in SCHEDULE:
            if step == self.step or (step is None and self.step > 0):
                self.note(part.__name__, part(self.tag, self.step))

    def note(self, name, seen):
        if name in SEEING:
            lines = sorted(map(ascii, seen or ()))
            self.numbers[name] = zlib.crc32(repr(lines).encode(), self.numbers[name])
            sys.stderr.write("".join(f"saw {name} {line}\\n" for line in lines[:150]))
"""
GENERATOR_METHODS = """
    def start(self, seed, model):
        self.own = {{{own}}}
        return self.own | self.shared()

    def shared(self):
        return {{{shared}}}
"""
READING = """
HOLDER = {path!r}


def settings():
    return {settings}


def from_parameters():
    ward, annex = settings()["ward"], settings()["annex"]
    return {{"capacity": int(ward["beds"]) + float(ward["rate"]), "annex": int(annex["beds"])}}
"""
NO_READING = "\ndef from_parameters():\n    return {}\n"
ENDINGS = {
    "": "pass",
    "running counts": "self.running = self.state.step % 2",
    "running": "self.running = self.state.step < {steps}",
    "done": "self.done = self.state.step >= {steps}",
}
MESA_STEPS = {
    "last": "self.state.advance(); self.datacollector.collect(self)",
    "first": "self.datacollector.collect(self); self.state.advance()",
    "before a reset": (
        "self.state.advance(); self.state.numbers['arrivals'] += self.state.step; "
        "self.datacollector.collect(self); self.state.numbers['arrivals'] = 0"
    ),
}
ENTRIES = {
    "function": """
        def run({parameter}):
            state = State({seed})
            state.advance()
            return state.numbers
        """,
    "class": """
        class Model:
            def __init__(self, {parameter}):
                self.state = State({seed})
                {ending}

            def step(self):
                self.state.advance()
                {ending}

            def metrics(self):
                return dict(self.state.numbers)
        """,
    "mesa": """
        class Model(mesa.Model):
            def __init__(self, seed=None):
                super().__init__(seed=seed)
                self.state = State(seed, self)
                self.state.numbers["arrivals"] = 0
                self.datacollector = mesa.DataCollector(
                    {{name: lambda m, name=name: m.state.numbers[name] for name in self.state.numbers}}
                )

            def step(self):
                {mesa_step}
        """,
    "script": """
        seed = {seed}
        {seeding}
        state = State(seed)
        state.advance()
        print(json.dumps(state.numbers))
        """,
    "constants": """
        {seeding}
        state = State({seed})
        state.advance()
        print(json.dumps(state.numbers | {{"capacity": {G}BEDS + {G}RATE, "annex": {G}ANNEX_BEDS}}))
        """,
}


def model_argument(case):
    """Return the value of `--model`."""
    if case.shape == "constants":
        return case.holder.path
    if not case.is_command:
        return "model.py:Model" if case.has_steps else "model.py:run"
    command = "sh model.sh" if case.shape == "shell" else "python model.py"
    command += " {seed}" * (not case.has_seed_in_file)
    return command + f" && echo ran {{seed}} >> {COMMAND_LOG}" * case.appends_in_command


def sources(case):
    """Return the files of the model, by their names."""
    holder = case.holder
    if case.shape == "constants":
        return _with_constants(case)
    files = {holder.path: holder.text()} if holder else {}
    if case.shape == "shell":
        return files | {"model.sh": _shell(case)}
    return files | {"model.py": "\n\n".join(_python(case))}


def _with_constants(case):
    holder, (imports, definitions, entry) = case.holder, _python(case)
    values = holder.text()
    if holder.kind == "notebook":
        if "/" in holder.path:  # the parts expect to be at the top of the project
            entry = f"assert os.path.exists('model.ipynb')\nos.chdir('..')\n{entry}"
        return {
            holder.path: _notebook(f"%matplotlib inline\n{imports}", values, definitions, entry)
        }
    if holder.kind == "constants of main":
        body = indent(values + entry, "    ")
        values, entry = "", f'def main():\n{body}\n\nif __name__ == "__main__":\n    main()\n'
    elif holder.kind == "constants of a class":
        values = f"class G:\n{indent(values, '    ')}"
    return {holder.path: f"{imports}\n{values}\n\n{definitions}\n{entry}"}


def _notebook(*codes):
    empty = {"cell_type": "code", "metadata": {}, "execution_count": None, "outputs": []}
    cells = [
        {"cell_type": "markdown", "metadata": {}, "source": ["BEDS = 1 is too few."]},
        *(empty | {"source": code.splitlines(keepends=True)} for code in codes),
    ]
    notebook = {"cells": cells, "metadata": {}, "nbformat": 4, "nbformat_minor": 4}
    return json.dumps(notebook, indent=1)


def _reading(holder):
    if holder is None or holder.kind in CONSTANTS:
        return NO_READING
    settings = PARAMETER_FILES[holder.kind].python
    if holder.is_read_at_import:
        return READING.format(path=holder.path, settings="READ") + f"\n\nREAD = {settings}\n"
    return READING.format(path=holder.path, settings=settings)


def _seed(case, owner):
    """Return the expression by which a model gets its seed."""
    if not case.takes_seed:
        return "None"
    if case.shape == "constants":
        return f"{owner}SEED"
    if case.has_seed_in_file:
        return 'int(settings()["run"]["seed"])'
    return "int(sys.argv[1])" if case.is_command else "seed"


def _python(case):
    """Return the imports, the definitions, and what starts the model."""
    functions = [
        f"def {part.name}(tag, step):\n{indent(dedent(part.python).strip(), '    ')}\n"
        for part, _ in case.schedule
    ]
    seeing = [part.name for part, _ in case.schedule if "return" in part.python]
    schedule = ", ".join(f"({part.name}, {step})" for part, step in case.schedule)
    constants = (
        f"CASE = {case.seed}\nFOLDERS = {case.listed}\nSEEING = {seeing}\n"
        f"SCHEDULE = [{schedule}]\nOPEN = []\n"
    )
    pairs = {name: f"{name!r}: {GENERATORS[name]}" for name in case.generators}
    shared = [name for name in pairs if name.startswith("global")]
    methods = GENERATOR_METHODS.format(
        own=", ".join(pair for name, pair in pairs.items() if name not in shared),
        shared=", ".join(pairs[name] for name in shared),
    )
    owner = "G." if case.holder and case.holder.kind == "constants of a class" else ""
    seed = _seed(case, owner)
    parameters = ["seed=0"] if seed == "seed" else []
    parameters += [f"days={case.steps}"] if case.length == "parameter" else []
    entry = dedent(ENTRIES[case.shape]).format(
        parameter=", ".join(parameters),
        seed=seed,
        seeding="; ".join(f"{GENERATORS[name]}.seed({seed})" for name in shared if case.takes_seed),
        ending=ENDINGS[case.ending].format(steps=case.steps),
        mesa_step=MESA_STEPS.get(case.collects),
        G=owner,
    )
    body = "\n\n".join([*functions, constants, _reading(case.holder), COMMON + methods])
    used = [name for name in MODULES.split() if re.search(rf"\b{name}\b(?![_'])", body + entry)]
    imports = "".join(f"import {name}\n" for name in used)
    return f"{imports}from contextlib import closing\nfrom pathlib import Path\n", body, entry


def _shell(case):
    lines = [
        f'set -e\ncase={case.seed} tag=$1 step=1 FOLDERS="{" ".join(case.listed)}"',
        'note() { printf "%s\\n" "$2" | LC_ALL=C sort | head -n 150 | sed "s/^/saw $1 /" >&2',
        '  echo "$1: $(printf "%s\\n" "$2" | LC_ALL=C sort | cksum | cut -d " " -f 1)"; }',
    ]
    if holder := case.holder:
        lines.append(holder.text() if holder.path == "model.sh" else f". {holder.path}")
        lines.append('echo "capacity: $((beds * 1000 + ${rate#*.}))"; echo "annex: $annex"')
    for part, _ in case.schedule:
        if "return" in part.python:
            lines += [f"seen=$( {part.shell} || :)", f'note {part.name} "$seen"']
        else:
            lines.append(part.shell)
    return "\n".join([*lines, 'echo "remainder: $((tag % 100000))"\n'])
