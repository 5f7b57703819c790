"""Validation with Great Expectations: check finished runs before their results count.

The stage is `tasks/validate.py`. It applies two kinds of checks:

- The *rules of the ledger* hold for every run: for example, its hash chain is whole, and it has no
  rows beyond its committed steps. `sim_core/ledger/validation.py` checks them. `ledger_rules` has
  Great Expectations evaluate them as well.
- The *user's expectations* are those in `validation.expectations` (`user_expectations`). `tables`
  reads the rows, `scope` says which rows an expectation must see together, and `table_checks`
  traces each failure to its run. A study with several rounds applies some of them after each round
  (`between_rounds`).

With `validation.mode=strict`, a run that fails a rule or a critical expectation is *quarantined*:
it stays in the ledger, but is left out of the results. That verdict belongs to one experiment,
since another may have other expectations. Only a broken hash chain marks the run for all
experiments.

For example, `expect_column_values_to_be_between` with `column: wait` and `min_value: 0` quarantines
each run whose metric `wait` is negative. `suites`, `files` and `data_docs` write the verdicts in
the library's own formats.

Importing the library takes seconds, so it is loaded only when it is used (`library`).

Runs are validated by default, because people skip optional checks.
"""
