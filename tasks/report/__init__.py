"""Write a study's findings in formats for people and for programs.

The study's method, such as a sweep or a calibration, has already built the `Findings`: the answer,
warnings, tables and figures. The modules in this package only format them, so a new kind of study
needs no change here. The outputs and their modules are:

    report.html                        page, with templates/
    figures                            drawing/
    a notebook's cell                  notebook
    Prefect, MLflow and archives       markdown
    tables and methods for a paper     paper, methods, references
    the report of the runs so far      so_far
    model, commit and command          origin
    large JSON files, Parquet tables   files/

For example, `tasks/stages/write_results.py` draws the figures with `draw_figures`, and passes them to
`write_report`.
"""
