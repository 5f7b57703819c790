"""The machine that this program runs on: its operating system, and the faults that tests inject."""
