"""What quorumlab needs of the computer that it runs on: its folders, and its operating system."""
