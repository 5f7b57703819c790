"""Which factor matters: Sobol' indices and elementary effects."""
