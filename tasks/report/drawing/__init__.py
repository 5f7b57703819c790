"""Draw the pictures of an experiment, and write their files.

study_figures     the figures that the study names, or else the default ones
figure_functions  those of its figures that are functions of the user's
"""
