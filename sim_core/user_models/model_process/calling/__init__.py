"""Load a model, seed it, and call or step it."""
