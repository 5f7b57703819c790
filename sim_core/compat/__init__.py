"""What exists only for earlier releases: their names, and what those mean today.

quorumlab makes two promises. A program that was written against a release keeps working, and what
users have stored with a release still opens. The rest of the code should not have to know the old
forms, so they are translated here, where they enter. The ledger's own changes are in its
migrations. docs/releases/ says what each release has changed.

For programs and commands:

- `modules` lets a moved module be imported under its old name, and `finder` does that for the
  top-level packages of the first release. `plugins` keeps that release's base classes working.
- `keys` translates settings that were renamed or removed, `commands` does so for flags, and
  `labels` for the labels of points. `alerts` reads old environment variables.
- `notes` tells the user about such a translation, once.

For stored results:

- `rounding` and `seeding` concern experiments whose numbers were made in an older way.
- `plain_warnings` reads warnings that were stored as sentences.
- `result_files` recognises the files that earlier releases wrote.
- `files` and `bootstrap` still compute the columns that the first release wrote.

For example, a command with `executor.network_shards=4` still works. `keys.allow_old_key` gets the
key past Hydra, `keys.translate_settings` renames it, and the user sees the note
"executor.network_shards is now executor.partitions".
"""
