# Runs as a Prefect flow, on the server at PREFECT_API_URL or on a temporary one.
kind: prefect
