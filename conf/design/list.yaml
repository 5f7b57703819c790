# The lists are combined by position, as with zip: their first values make the first point.
kind: list
factors: null # KEY: [value, ...]
