"""Make and print a comparison, for `quorumlab compare`, Python, the form and the dashboard.

`experiments.py` compares points with one baseline, and `against.py` compares each point with the
same point of an earlier experiment. `choice.py` chooses between the two. `table.py` compares the
points of another program's table. The numbers come from `sim_core/inference`, and the sentences
from `sim_core/answers`.
"""
