"""What an experiment's MLflow runs hold. `content` builds it from `names`, `curves` and `descriptions`.

In MLflow's list, a point with a long label shows its values as an input. A run's name is its
point's label, as everywhere else, and *Dataset* is the only default column that is wide and free.

quorumlab saves no views in MLflow. Nested runs do their job.
"""
