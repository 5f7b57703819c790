"""Find the services that `quorumlab up` has started (`service_processes`), and log in (`service_tokens`)."""
