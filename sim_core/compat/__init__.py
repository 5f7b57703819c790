"""Names of earlier releases, and what they mean today. See docs/releases/."""
