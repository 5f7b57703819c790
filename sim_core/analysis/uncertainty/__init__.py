"""The mathematics of uncertain inputs, on plain arrays with a value for each draw or run."""
