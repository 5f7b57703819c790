"""Get a model from a notebook's cells or from a script to the runs, and show progress in Jupyter.

Runs happen in other processes, which cannot import a notebook. The usual answer is to pickle the model.
But a pickle differs between processes, so no run would be reused after a restart of the kernel. It would
also hide paths, seeds and secrets from the checks that read source. So the model is *carried*: it is
written as Python source into a visible file of the project, with all that it reads. After the cells

    RATE = 0.3
    def grow(size): return {"size": size * (1 + RATE)}
    quorumlab.run(model=grow, parameters={"size": [1, 2]})

there is a file `grow_from_cells.py` with `grow` and `RATE = 0.3`. From there on it is an ordinary model.

A script's model is only carried if an import of the script would not give the same.

1. `ways.py` chooses between carrying and importing. `imported_script.py` and `repeatable.py` tell whether
   a script can be imported, and `earlier_runs.py` how stored experiments have got their model.
2. `model_file.py` makes the file, in the following steps.
3. `cells.py` finds the statement that has defined a function or class. `cell_source.py` gets the text
   of its cell, and `script.py` tells a script from cells.
4. `definitions.py` writes these definitions, and `values.py` the present values of their variables.
   Only a random generator is made anew for each run, by `definitions.py`.
   `module_parts.py` finds the values that belong to another module, and must stay there.
   `set_up.py` adds what a script has set in other modules.
5. `draft.py` executes each statement as it is written, and `outline.py` compares the copy with the
   original. A model whose copy differs is refused.
6. `lost_changes.py` warns of changes to other modules that the file does not have, and `left_state.py`
   of what an earlier call of the model has left in it. `lookups.py` serves all that read source.

`kernel.py`, `progress.py` and `charts.py` adapt errors, progress and charts to a notebook.
"""
