"""Small models that mislead a guess about how to run, seed or read them."""

import random

MESA = """
import mesa

class Market(mesa.Model):
    def __init__(self, seed=None):
        super().__init__(seed=seed)
        self.sold, self.demand = 0, self.random.randint(3, 9)
        self.datacollector = mesa.DataCollector({"sold": "sold", "demand": "demand"})

    def step(self):
        self.sold += 10 * self.demand
        self.datacollector.collect(self)
        self.sold = 0

class Shelves(mesa.Model):
    def __init__(self, seed=None):
        super().__init__(seed=seed)
        self.stock = 0.0
        reporters = {f"shelf{i}": (lambda m, i=i: m.stock * i) for i in range(1, 31)}
        self.datacollector = mesa.DataCollector(reporters)

    def step(self):
        self.stock += 1
        self.datacollector.collect(self)
        self.stock += self.random.random()

class Early(mesa.Model):
    def __init__(self, seed=None):
        super().__init__(seed=seed)
        self.stock = 0.0
        self.datacollector = mesa.DataCollector({"stock": "stock"})

    def step(self):
        self.datacollector.collect(self)
        self.stock += self.random.random()

class OpensLate(Early):
    def __init__(self, seed=None):
        super().__init__(seed)
        self.sold = 0
        self.datacollector = mesa.DataCollector({"sold": "sold", "stock": "stock"})

    def step(self):
        self.sold += 50 * (self.steps > 30)
        super().step()
        self.sold = 0

class Counted(mesa.Model):
    def __init__(self, seed=None):
        super().__init__(seed=seed)
        mesa.Agent(self)

    def step(self):
        pass

    def metrics(self):
        import gc
        gc.collect()
        return {"kept": sum(type(each) is Counted for each in gc.get_objects()), "x": self.random.random()}
"""
PLAIN = """
import random

class Plant:
    def __init__(self, machines=2):
        self.machines = self.running = machines
        self.made = 0

    def step(self):
        self.running = sum(random.random() < 0.7 for _ in range(self.machines))
        self.made += self.running

    def metrics(self):
        return {"made": self.made}

class Tank:
    def __init__(self):
        self.running, self.full, self.level = True, False, random.random()

    def step(self):
        self.level += 1
        self.full, self.running = self.level >= 3, self.level < 5

    def metrics(self):
        return {"level": self.level}

class Divides:
    def __init__(self):
        self.total = 0.0

    def step(self):
        self.total += random.random()

    def run(self):
        for _ in range(100):
            self.step()
        self.total /= 100

    def metrics(self):
        return {"total": self.total}

class Agrees(Divides):
    def run(self):
        for _ in range(100):
            self.step()

def spread(people=1000, seed=0.01):
    return {"ill": sum(random.random() < seed for _ in range(people))}

def streams(seed=0, world=7, weather=8):
    return {"seed": seed, "world": world, "weather": weather}

def whole(n: int = 100, seen=[], seed=0):
    seen.append(1)
    return {"n": len(range(n)), "calls": len(seen), "x": random.Random(seed).random()}
"""
CONSTANTS = """
import random

BEDS = 2
SEED = 1

random.seed(SEED)
print("wait:", random.uniform(9, 11) / BEDS)
"""
READER = """
import json, random

config = json.load(open("config.json"))
random.seed(config["seed"])
print("wait:", random.uniform(9, 11) / config["beds"])
"""
LIKE_R = """
if [ "$1" -gt 2147483647 ]; then
    echo "Error in set.seed(a): supplied seed is not a valid integer" >&2
    exit 1
fi
echo "got: $1"
"""
FILES = {
    "agents.py": MESA,
    "m.py": PLAIN,
    "constants.py": CONSTANTS,
    "reader.py": READER,
    "config.json": '{"beds": 2, "seed": 1}',
    "like_r.sh": LIKE_R,
}
UNCHECKED = "check_seed=false"


def draws(seed, n):
    generator = random.Random(seed)
    return [generator.random() for _ in range(n)]
