"""Generated Hydra applications, swept by `python app.py -m` and by quorumlab: `COUNT FIRST_SEED`.

They have groups, nested, added and mandatory groups, packages, a second primary configuration,
interpolations and seeds. Each run reports a digest of its resolved configuration. Ours come from a command
line or a study, or partly from each.
"""
