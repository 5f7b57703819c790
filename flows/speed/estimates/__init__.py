"""What an experiment will cost: trials of its runs, and the totals that follow from them."""
