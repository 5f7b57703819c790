import random
import sys

rng = random.Random(int(sys.argv[2]))
n_darts = 8_000 * int(sys.argv[1])
hits = sum(rng.random() ** 2 + rng.random() ** 2 < 1 for _ in range(n_darts))
print(f"pi = {4 * hits / n_darts}")
