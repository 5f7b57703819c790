"""The parts of stage 4 that need no model: the labels and variables of points, and the checks of factors."""
