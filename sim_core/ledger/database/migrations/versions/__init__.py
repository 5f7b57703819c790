"""One Alembic revision per released schema. They must not import today's tables.

`upgrade` takes the operations as an argument: the global `alembic.op` is shared with MLflow and
Prefect, which may be migrating in another thread.
"""
