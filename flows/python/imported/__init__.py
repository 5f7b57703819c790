"""Compare imported modules with their files, which are parsed and compiled but never executed."""
