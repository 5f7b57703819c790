# Lists read side by side: the first values make the first point.
kind: list
factors: null # KEY: [value, ...]
