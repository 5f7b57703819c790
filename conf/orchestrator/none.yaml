# Runs without a server or Prefect. The same validation rules apply, but only your own expectations use Great Expectations.
kind: none
