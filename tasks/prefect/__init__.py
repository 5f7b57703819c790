"""The stages as Prefect tasks, and what Prefect's pages show of them."""
