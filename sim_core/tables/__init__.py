"""Results of other programs: from the text of a file to runs that can be compared."""
