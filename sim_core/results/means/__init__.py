"""The mean of each point with its interval, over runs that are independent and complete.

`intervals` computes the means. It first merges the runs that are not independent: the seeds of one
draw (`per_draw`), and runs that share a measurement of time or memory (`measurements`). A point that
has lost runs gets no mean (`survivors`).
"""
