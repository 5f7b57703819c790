"""Analysis of runs: results, comparisons, sensitivity and optimisation."""
