"""On the import path of each Python that a run starts, so that its files are noticed too."""
