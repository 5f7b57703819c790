import random

import simpy


def run(work=10, seed=0):
    rng = random.Random(seed)
    world = simpy.Environment()
    desk = simpy.Resource(world)
    waits = []

    def visit():
        arrival = world.now
        with desk.request() as turn:
            yield turn
            waits.append(world.now - arrival)
            yield world.timeout(rng.expovariate(1.25))

    def arrive():
        while True:
            world.process(visit())
            yield world.timeout(rng.expovariate(1))

    world.process(arrive())
    world.run(until=100 * work)
    return {"wait": sum(waits) / len(waits)}
