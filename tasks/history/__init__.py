"""An experiment beside earlier ones: starting over, and nightly regression tests."""
