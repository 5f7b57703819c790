"""Further habits for `leftovers`, whose traces are hard to see. Some of them need POSIX.

Several change something at one point or seed, and change it back at another, so that neither the
last run nor the last state would show it.
"""

NUMPY = "import numpy as np"
# Each has the lines for the model's top level, and lines of a run that set `z`.
SUBTLE_HABITS = {
    "a list that is emptied": ("A = [1, 2]; B = []", "B.append(A.pop(0)); z = len(B) + B[0]"),
    "a renamed key": ("D = {'s': 1}", "z = int('s' in D); D['i'] = D.pop('s', 1)"),
    "the order of keys": ("D = {'a': 1, 'b': 1}", "z = ord(next(iter(D))); D['a'] = D.pop('a')"),
    "an equal value": ("D = {'a': 1}", "z = len(repr(D['a'])); D['a'] = 1.0"),
    "a set": ("SEEN = set()", "SEEN.add((size, seed)); z = len(SEEN)"),
    "a default argument": ("def f(seen=[]): seen.append(1); return len(seen)", "z = f()"),
    "new defaults": ("def f(n=1): return n", "z = f(); f.__defaults__ = (size + 5,)"),
    "an attribute of a function": ("def f(): pass", "f.n = z = getattr(f, 'n', 0) + 1"),
    "a closure of its own": (
        "def make():\n    n = 0\n    def f():\n        nonlocal n\n        n += 1\n        return n\n    return f\nf = make()",
        "z = f()",
    ),
    "a cache of its own": (
        "import functools\n@functools.lru_cache\ndef first(seen=None): return []",
        "first().append(1); z = len(first())",
    ),
    "a new subclass": ("class A: pass", "B = type('B', (A,), {}); z = len(A.__subclasses__())"),
    "NumPy's error state": (
        NUMPY,
        "size == 1 and np.seterr(divide='ignore'); z = len(np.geterr()['divide'])",
    ),
    "NumPy's way to print": (
        NUMPY,
        "seed == 12 and np.set_printoptions(precision=2); z = len(str(np.array([1 / 3])))",
    ),
    "a new attribute of NumPy": (NUMPY, "np.linalg.n = z = getattr(np.linalg, 'n', 0) + 1"),
    "a new built-in name": ("import builtins", "builtins.n = z = getattr(builtins, 'n', 0) + 1"),
    "an attribute of a library's function": (
        "import statistics",
        "statistics.mean.n = z = getattr(statistics.mean, 'n', 0) + 1",
    ),
    "an option of pandas": (
        "import pandas as pd",
        "size == 2 and pd.set_option('display.max_rows', 3); z = pd.get_option('display.max_rows')",
    ),
    "a table of a library, set and reset": (
        "import calendar",
        "seed != 13 and calendar.mdays.__setitem__(2, 28 + (seed == 11)); z = calendar.mdays[2]",
    ),
    "a filter of warnings": (
        "import warnings",
        "z = sum(f[0] == 'error' for f in warnings.filters); warnings.simplefilter('error', Warning)",
    ),
    "the name of a class": ("class A: pass", "z = len(A.__name__); A.__name__ += 'x'"),
    "a dictionary that a library holds": (
        "import string; D = string.held = {'a': 1}",
        "z = len(repr(D)); D['bb'] = D.pop('a', 1)",
    ),
    "an equal value in a library": (
        "import calendar",
        "z = len(repr(calendar.mdays[1])); calendar.mdays[1] = 31.0",
    ),
    "a dialect": (
        "import csv",
        "size == 1 and csv.register_dialect('x'); z = len(csv.list_dialects())",
    ),
    "the limit of recursion": (
        "import sys",
        "size == 3 and sys.setrecursionlimit(2345); z = sys.getrecursionlimit()",
    ),
    "a class in a cache": (
        "import typing\nclass A: pass",
        "typing.Optional[type('B', (A,), {})]; z = len(A.__subclasses__()) * (seed == 13)",
    ),
    "an equal object in an array": (
        f"{NUMPY}\nclass A: pass\nALL = np.array([A()]); FIRST = ALL[0]",
        "z = int(ALL[0] is FIRST) * (seed == 13); ALL[0] = A()",
    ),
    "a set that is popped": (
        "S = set()",
        "S.update(range(1, 6)); z = S.pop() * (seed != 12); S.clear()",
    ),
    "a set that is emptied": (
        "S = set()",
        "S.update(range(99 if seed == 11 else 0)); [S.remove(n) for n in list(S)]; S.update((9, 2)); z = next(iter(S)) * (seed == 13); S.remove(9); S.remove(2)",
    ),
    "objects that count their ends": (
        "class A:\n    n = 3\n    def __del__(self): A.n -= 1\nALL = [A(), A(), A()]",
        "ALL.pop(); z = A.n",
    ),
    "weak references": (
        "import weakref\nclass A: pass\nALL = [A(), A()]; ALIVE = weakref.WeakSet(ALL)",
        "ALL.pop(); z = len(ALIVE)",
    ),
    "a held context of decimal": (
        "import decimal; CONTEXT = decimal.getcontext()",
        "size == 1 and setattr(CONTEXT, 'prec', 3); z = len(str(decimal.Decimal(1) / 3))",
    ),
    "an attribute of a data frame": (
        "import pandas as pd; D = pd.DataFrame({'a': [1.0]})",
        "seed == 11 and setattr(D, 'scale', 2); z = getattr(D, 'scale', 1)",
    ),
    "the flags of an array": (
        f"{NUMPY}; A = np.zeros(1)",
        "seed == 11 and A.setflags(write=False); z = int(A.flags.writeable)",
    ),
    "an array": (f"{NUMPY}; SUMS = np.zeros(3)", "SUMS[size - 1] += 1; z = float(SUMS.sum())"),
    "an iterator": (
        "import itertools; IDS = itertools.count()",
        "z = next(IDS) if size == 1 else 0",
    ),
    "a generator": ("IDS = (n for n in range(99))", "z = next(IDS) if seed != 13 else 0"),
    "a data frame": (
        "import pandas as pd; D = pd.DataFrame({'a': [1.0]})",
        "D.loc[0, 'a'] += size == 1; z = float(D.a[0])",
    ),
    "an iterator in a library": (
        "import builtins; builtins.IDS = iter(range(99))",
        "z = next(IDS) if size == 1 else 0",
    ),
    "a patch deep in NumPy": (
        NUMPY,
        "size == 2 and setattr(np.linalg, 'norm', sum); z = float(np.linalg.norm([3, 4]))",
    ),
    "a patch that another seed takes back": (
        "import statistics; MEAN = statistics.mean",
        "seed != 13 and setattr(statistics, 'mean', max if seed == 11 else MEAN); z = statistics.mean([1, 3])",
    ),
    "a patch of a class": (
        "import fractions",
        "size == 1 and setattr(fractions.Fraction, '__float__', lambda _: 7.0); z = float(fractions.Fraction(1, 2))",
    ),
    "a registered class": (
        "import numbers\nclass A: pass",
        "size == 1 and numbers.Real.register(A); z = int(isinstance(A(), numbers.Real))",
    ),
    "a limit of the module csv": (
        "import csv",
        "seed == 11 and csv.field_size_limit(5); z = csv.field_size_limit()",
    ),
    "the mask of files": ("", "z = os.umask(0o077 if size == 1 else 0o022)"),
    "the time zone": (
        "import time",
        "size == 1 and (os.environ.update(TZ='AAA-5'), time.tzset()); z = time.localtime(0).tm_hour",
    ),
    "the garbage collector": ("import gc", "size == 2 and gc.disable(); z = int(gc.isenabled())"),
}
