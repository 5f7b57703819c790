"""The tuning loop for a user's model: profile it, time it, compare two versions, and watch it at night."""
