"""Edited copies of the files in which a model keeps its parameters: bytes in, bytes out."""
