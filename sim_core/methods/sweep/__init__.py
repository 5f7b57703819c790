"""Points that the user gives or a design makes, with the same number of replicates each."""
