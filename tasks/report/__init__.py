"""Write what a study has found in the forms that people and programs read.

The kind of study has already made the `Findings`: its answer, warnings, tables and charts. The
modules here only lay them out, so a new kind of study needs no change here.

    report.html                        page, with charts from pictures
    a notebook's cell                  notebook
    Prefect, MLflow and archives       markdown
    tables and methods for a paper     paper, methods, references
    model, commit and command          origin
    large JSON files, Parquet tables   json_files, data_sets

For example, `tasks/write_results.py` writes the charts with `write_pictures`, and gives them to
`write_report`.
"""
