import numpy as np
import pandas as pd

TRIPS = pd.read_csv("trips.csv")


def run(work=10, seed=0):
    rng = np.random.default_rng(seed)
    minutes = TRIPS["minutes"].to_numpy()
    means = [rng.choice(minutes, 5_000).mean() for _ in range(8 * work)]
    return {"error": float(np.std(means))}
