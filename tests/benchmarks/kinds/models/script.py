import numpy as np

WORK = 10
SEED = 0

rng = np.random.default_rng(SEED)
stock = np.full(100, 50.0)
for _ in range(150 * WORK):
    stock = np.maximum(stock + rng.normal(size=100), 0)
print(f"stock = {stock.mean()}")
