"""The parts of stage 4 that need no model: the labels of points, and the checks of factors."""
