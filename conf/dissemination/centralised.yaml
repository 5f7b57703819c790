# Centralised baseline: one trusted detector sees all traffic and decides alone.
kind: centralised
lifetime: 100
