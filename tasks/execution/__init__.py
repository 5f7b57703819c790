"""Executors run simulations in this process, in worker processes, or on Ray."""
