"""Charts of experiments: functions from a data frame to an Altair chart, and one way to save them."""
