import jax
import jax.numpy as jnp


@jax.jit
def advance(places, key):
    key, now = jax.random.split(key)
    return places - 0.1 * jnp.sin(places) + 0.3 * jax.random.normal(now, places.shape), key


def run(work=10, seed=0):
    key = jax.random.key(seed)
    places = jnp.zeros(2_000)
    for _ in range(20 * work):
        places, key = advance(places, key)
    return {"spread": float(places.std())}
