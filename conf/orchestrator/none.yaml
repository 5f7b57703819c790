# The experiment runs without Prefect and its server. quorumlab checks the same validation rules, but uses Great Expectations only for your own expectations.
kind: none
