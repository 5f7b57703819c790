"""Adapter between the engine and the network model."""
