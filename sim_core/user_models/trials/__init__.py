"""Try a model before its runs, and check one of them."""
