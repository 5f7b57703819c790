"""Models that need `collect.reporters`, files of good and bad reporters, and the loop by hand."""

import runpy

REPORTERS = "collect.reporters=measures.py"
TOWN = """
import random

class Person:
    is_ill = False

class Town:
    def __init__(self, rate=0.4, seed=None):
        self.rate, self.random, self.day = rate, random.Random(seed), 0
        self.people = [Person() for _ in range(50)]

    def step(self):
        self.day += 1
        for person in self.random.sample(self.people, 30):
            person.is_ill = self.random.random() < self.rate * 3 / (2 + self.day)

class Counted(Town):
    def metrics(self):
        return {"day": self.day}
"""
MEASURES = """
from statistics import mean

_seen = []

def _count(people):
    return sum(person.is_ill for person in people)

def ill(model):
    return _count(model.people)

def average(model):
    _seen.append(ill(model))
    return mean(_seen)

def by_half(model):
    return {"north": _count(model.people[:25]), "south": _count(model.people[25:])}
"""
SHOP = """
import random

class Customer:
    def __init__(self, wait):
        self.wait = wait

def simulate(seed=0):
    generator = random.Random(seed)
    return [Customer(generator.expovariate(1)) for _ in range(9)]

class Shop:
    def __init__(self, seed=0):
        self.seed, self.longest = seed, -1

    def run(self):
        print("waits: 0")
        self.customers = simulate(self.seed)
"""
OF_CUSTOMERS = """
def waits(subject):
    return [each.wait for each in {customers}]

def longest(subject):
    return max(waits(subject))

def mood(subject):
    return "calm" if longest(subject) < 1 else "angry"
"""
SILENT = """
from types import SimpleNamespace

class Diary:
    def __init__(self):
        self.history = []

    def step(self):
        self.history.append(2 * len(self.history) + 2)

class DatedDiary(Diary):
    year = property(lambda self: 2000)

def nested():
    return SimpleNamespace(ward=SimpleNamespace(served=4))

def objects():
    return [object()] * 3

class Environment:
    '''The methods of SimPy's class.'''
    def step(self): pass
    def run(self, until=None): pass

class Bank(Environment):
    def simulate(self, tellers=1):
        return {"served": 10 * tellers}
"""
ILL = "def ill(model):\n    return sum(person.is_ill for person in model.people)\n"
FILES = {
    "town.py": TOWN,
    "shop.py": SHOP,
    "silent.py": SILENT,
    "script.py": "print('wait:', 1)",
    "measures.py": MEASURES,
    "of_result.py": OF_CUSTOMERS.format(customers="subject"),
    "of_shop.py": OF_CUSTOMERS.format(customers="subject.customers"),
    "syntax.py": "def ill(model):\n    return (1 +* 2)\n",
    "private.py": "from statistics import mean\ndef _ill(model): return 1\nclass Ill: pass\n",
    "signature.py": "def share(model, kind): return 1\n",
    "raises.py": "def dead(model):\n    return model.dead\n",
    "clash.py": "def day(model): return 1\n",
    "no_number.py": "def people(model): return model.people\n",
    "draws.py": f"{ILL}def sample(model): return model.random.choice(model.people).is_ill\n",
    "heals_late.py": f"{ILL}def cured(model):\n    if model.day == 6: model.rate = 0\n    return 0\n",
    "sorts.py": """
        def median(result):
            result.sort(key=lambda each: each.wait)
            return result[4].wait

        def third(result):
            return result[2].wait
    """,
}


def town_by_hand(seed, steps, change=(None, None)):
    """Return the series of `measures.py` for the town in the working folder. `change` is a step and a rate."""
    town = runpy.run_path("town.py")["Town"](seed=seed)
    series = {"ill": [], "average": [], "by_half.north": [], "by_half.south": []}
    for step in range(steps):
        if step == change[0]:
            town.rate = change[1]
        town.step()
        states = [person.is_ill for person in town.people]
        series["ill"].append(sum(states))
        series["average"].append(sum(series["ill"]) / (step + 1))
        series["by_half.north"].append(sum(states[:25]))
        series["by_half.south"].append(sum(states[25:]))
    return series
