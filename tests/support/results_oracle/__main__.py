"""Try many generated models: `python -m tests.support.results_oracle COUNT FIRST_SEED`."""

import argparse
import sys
import tempfile
from collections import Counter
from pathlib import Path

from tests.support.commands.library_caches import install_caches
from tests.support.results_oracle.cases import KINDS, drawn_case
from tests.support.results_oracle.comparison import differences


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("count", type=int)
    parser.add_argument("first_seed", type=int)
    parser.add_argument("--only", choices=KINDS, metavar="TYPE", help=", ".join(KINDS))
    options = parser.parse_args()
    install_caches()
    broken, n_failed = Counter(), 0
    for seed in range(options.first_seed, options.first_seed + options.count):
        case = drawn_case(seed, options.only)
        with tempfile.TemporaryDirectory() as folder:
            found = differences(case, Path(folder))
        place = "script" if case.is_script else "module"
        print(seed, case.name, f"in a {place}", "differs" if found else "is right")
        for rule, detail in found:
            print(f"    {rule}: {detail}", flush=True)
        broken.update({rule for rule, _ in found})
        n_failed += bool(found)
    print(f"{n_failed} of {options.count} models differ", dict(broken.most_common()))
    sys.exit(bool(n_failed))


if __name__ == "__main__":
    main()
