"""The source of a case's model, and what `--model` calls it."""

import re
from textwrap import dedent, indent

from tests.model_oracle.cases import COMMAND_LOG
from tests.model_oracle.parts import GENERATORS

MODULES = "glob gzip json numpy mesa os random shutil sqlite3 stat subprocess sys zlib"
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

            def step(self):
                self.state.advance()

            def metrics(self):
                return dict(self.state.numbers)
        """,
    "mesa": """
        class Model(mesa.Model):
            def __init__(self, seed=None):
                super().__init__(seed=seed)
                self.state = State(seed, self)
                self.datacollector = mesa.DataCollector(
                    {{name: lambda m, name=name: m.state.numbers[name] for name in self.state.numbers}}
                )

            def step(self):
                self.state.advance()
                self.datacollector.collect(self)
        """,
    "script": """
        seed = int(sys.argv[1])
        {seeding}
        state = State(seed)
        state.advance()
        print(json.dumps(state.numbers))
        """,
}


def model_argument(case):
    """Return the value of `--model`."""
    if not case.is_command:
        return "model.py:Model" if case.has_steps else "model.py:run"
    command = "sh model.sh {seed}" if case.shape == "shell" else "python model.py {seed}"
    return command + f" && echo ran {{seed}} >> {COMMAND_LOG}" * case.appends_in_command


def sources(case):
    """Return the files of the model, by their names."""
    return {"model.sh": _shell(case)} if case.shape == "shell" else {"model.py": _python(case)}


def _python(case):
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
    entry = dedent(ENTRIES[case.shape]).format(
        parameter="seed=0" if case.takes_seed else "",
        seed="seed" if case.takes_seed else "None",
        seeding="; ".join(f"{GENERATORS[name]}.seed(seed)" for name in shared),
    )
    body = "\n\n".join([*functions, constants + "\n" + COMMON + methods + "\n" + entry])
    used = [name for name in MODULES.split() if re.search(rf"\b{name}\b(?![_'])", body)]
    imports = "".join(f"import {name}\n" for name in used)
    return f"{imports}from contextlib import closing\nfrom pathlib import Path\n\n\n{body}"


def _shell(case):
    lines = [
        f'set -e\ncase={case.seed} tag=$1 step=1 FOLDERS="{" ".join(case.listed)}"',
        'note() { printf "%s\\n" "$2" | LC_ALL=C sort | head -n 150 | sed "s/^/saw $1 /" >&2',
        '  echo "$1: $(printf "%s\\n" "$2" | LC_ALL=C sort | cksum | cut -d " " -f 1)"; }',
    ]
    for part, _ in case.schedule:
        if "return" in part.python:
            lines += [f"seen=$( {part.shell} || :)", f'note {part.name} "$seen"']
        else:
            lines.append(part.shell)
    return "\n".join([*lines, 'echo "remainder: $((tag % 100000))"\n'])
