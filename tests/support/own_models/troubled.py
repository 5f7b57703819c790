"""A model of which one seed hangs, one raises an error and one uses too much memory."""

SOURCE = """\
import os
import random
import time


class Pond:
    def __init__(self, rate=0.1, pause=0.0, gate="", seed=0):
        self.rate, self.pause, self.gate, self.seed = rate, pause, gate, seed
        self.random, self.fish, self.day = random.Random(seed), 100.0, 0
        print(f"pond {seed} is filled")

    def step(self):
        self.day += 1
        self.fish += self.rate + self.random.random()
        time.sleep(self.pause)
        if self.day == 8 and self.rate == 0.1 and self.seed in (11, 12, 13):
            with open("solver.txt", "w") as file:
                file.write(f"residual of {self.seed}")
            print("solving")
            {11: self.wait_for_solver, 12: self.diverge, 13: self.hoard}[self.seed]()

    def wait_for_solver(self):
        while not os.path.exists(os.path.join(self.gate, "open")):
            time.sleep(0.1)

    def diverge(self):
        raise ArithmeticError("no convergence")

    def hoard(self):
        kept = b"x" * 700 * 2**20
        time.sleep(600 * bool(kept))

    def metrics(self):
        return {"fish": self.fish}
"""
HANGS, RAISES, GROWS = 11, 12, 13
