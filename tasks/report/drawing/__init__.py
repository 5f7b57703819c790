"""Draw the pictures of an experiment, and write their files.

pictures          the charts that the study's method has chosen
study_figures     the figures that the study names
figure_functions  those of its figures that are functions of the user's
"""
