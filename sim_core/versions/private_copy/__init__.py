"""The private copy in which runs work, and what a run has read and written there.

`checkout` fills and resets the copy, in a folder from `copies`. `stamps` shows which of its entries a
run has touched. `manifest` hashes the inputs beyond the version, and `collection` gathers the outputs.
"""
