"""Make a model from a notebook or script available to the runs.

Runs execute in other processes, which cannot import a notebook. The usual solution is to pickle the
model. But a pickle differs between processes, so no run would be reused after a restart of the
kernel. A pickle would also hide paths, seeds and secrets from the checks that read source code. So
the model is *copied*: it is written as Python source to a visible file in the project, the *model
file*, together with everything that the model reads. After the cells

    RATE = 0.3
    def grow(size): return {"size": size * (1 + RATE)}
    quorumlab.run(model=grow, parameters={"size": [1, 2]})

there is a file `grow_from_cells.py` with `grow` and `RATE = 0.3`. From then on, this file is an
ordinary model. Identifiers in this package use *carry* for this copying, as in `CannotCarry`. They
use *cells* for any source code of `__main__`, so a script is treated as a single cell.

A model from a script is copied only if importing the script would give a different model. Where both
are possible, the import is the safer way. A copy holds whatever a trial call of the model has left in
its variables, and lacks whatever the top level has done to a library, and neither can always be found.
`BEYOND_A_COPY` in `tests/support/model_oracle/guarded.py` has examples.

1. `ways.py` chooses between copying and importing. `imported_script.py` and `repeatable.py`
   determine whether a script can be imported, and `earlier_runs.py` determines whether the stored
   experiments used a copy or an import.
2. `model_file.py` generates the model file, in the following steps.
3. `cells.py` finds the statement that defined a function or class. `cell_source.py` gets the source
   of its cell, and `script.py` distinguishes a script from a notebook.
4. `definitions.py` writes these definitions, and `values.py` writes the current values of the
   variables that they read. Random generators are the exception: `definitions.py` writes code that
   creates a new generator for each run. `module_parts.py` finds the objects that belong to another
   module and must keep their identity. `set_up.py` adds the settings that the caller has made in
   other modules.
5. `draft.py` executes each statement as soon as it is added to the model file, and `outline.py`
   compares the copy with the original. If they differ, the model is rejected.
6. `lost_changes.py` finds changes to other modules that the model file does not reproduce.
   `left_state.py` finds state that an earlier call of the model has left in the copied variables.
   Both read source code, with `tracing.py` and `lookups.py`, and lead to `refusals.py`.

A changed module is found by reading its source, and not by comparing a run with a call of the live
object. That call would check only one point, could name no variable, and would run the user's model
in the user's own process where there is no fork.
"""
