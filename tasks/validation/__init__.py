"""Validate finished runs with Great Expectations before their results are used.

The stage is `tasks/stages/validate.py`. It applies two kinds of checks:

- The *ledger rules* apply to every run: for example, the hash chain is intact, and there are no
  rows beyond the committed steps. `sim_core/ledger/checks/validation.py` checks these rules, and
  `ledger_rules` evaluates them again with Great Expectations.
- The *user's expectations* are listed in `validation.expectations` (`user_expectations`). `tables`
  reads the rows, `scope` determines which rows must be evaluated together, and `table_checks`
  traces each failure to its run. A study with several rounds applies some of the expectations after
  each round (`between_rounds`).

With `validation.mode=strict`, a run that fails a rule or a critical expectation is *quarantined*:
it stays in the ledger, but is excluded from the results. Quarantine applies to a single experiment,
because another experiment may have different expectations. Only a broken hash chain marks the run
for all experiments.

For example, `expect_column_values_to_be_between` with `column: wait` and `min_value: 0` quarantines
each run whose metric `wait` is negative. `suites`, `files` and `data_docs` write the results in the
native formats of Great Expectations.

Importing Great Expectations takes seconds, so it is loaded only when needed (`library`).

Runs are validated by default, because people skip optional checks.
"""
