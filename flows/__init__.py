"""Entry points: Prefect flows, configuration, the command line and the Python API."""
