"""`run --watch`: run an experiment again whenever one of its files is saved."""
