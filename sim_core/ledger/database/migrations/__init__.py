"""Upgrades of ledgers that earlier releases wrote."""
