"""How the results of a sweep depend on its factors."""
