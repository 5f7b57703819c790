collect_ignore = ["mesa_tools"]  # scripts that need more than quorumlab's dependencies
