"""Read finished runs from the ledger, and analyse their results.

The ledger holds numbers for each run and step. A user asks something else: is this setting better,
how does the result depend on that factor, and has last night's edit made anything worse? This
package gets from the numbers to such answers. It never runs or imports a user's model.
docs/explanation/statistics.md has the mathematics, and the modules say how it is carried out.

Terms
-----

- A *point* is one combination of settings. Its *replicates* are runs with different seeds.
- A *factor* is a setting that differs between points.
- A *series* has a value for each step of a run, and a *metric* is one number for each run. The last
  value of a series is a metric with the same name.
- The *course* of a series summarises its behaviour in one run, such as settling or fluctuating.
- An *outcome* is a metric, or an expression such as `max(ill)`, that an answer is about.
- A *draw* is one set of values of the uncertain inputs. All points get the same draws.

From the ledger to an answer
----------------------------

1. `results.collect_results` is the entry point. `stored_runs` creates a `RunRecord` for each run
   (`records`), in common units (`units`). It also evaluates the expressions that the user has
   named, on series (`series`) or on tables of agents (`table_metrics`).
2. If the user has named no metric, `outcomes` chooses the outcomes from the `courses` of some runs.
3. Runs that are not independent are merged: the seeds of one draw (`per_draw`), and runs that share
   a measurement of time or memory (`measurements`).
4. `intervals` computes the means of each point, and the package `comparison` computes verdicts,
   rankings and the effects of factors. `run_warnings` lists reasons to distrust these results.
5. `sim_core/answers` turns the results into the answer, tables and charts that every output reads.

For example, an epidemic is run at three values of `contacts`, with five replicates each. Step 1
gives 15 records. In all of them `ill` rises and falls back to 0, so step 2 chooses `max(ill)`.
Step 4 tests the effect of `contacts` on that peak, and says that the peak of ill rises with it.

Where other questions are decided
---------------------------------

- The effects of an edit: `regression`. The reference of a scheduled experiment: `references`.
- Whether a model has become slower: `speed_change`. How its time grows with a size: `speed_growth`.
- Which points a design samples: `designs`. Which points still get replicates: `selection`.
- Whether a constant is exact or only lacks a seed: `chance`.
- Whether an intervention has worked: `interventions`.
- How a run ranks if its event never came: `unreached`.
- Curves over the steps: `curves` for means, and `bands` for percentiles and differences.
- The tables that users get: `frames`, `plain_tables`, `batch_rows`, `run_tables` and `steps_file`.
"""
