"""All guesses about a user's model: from its signatures, their types and one trial."""
