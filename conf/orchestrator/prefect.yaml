# The experiment runs as a Prefect flow. It uses the server at PREFECT_API_URL, or else a temporary server.
kind: prefect
