"""What a study has found, as one value that every output reads."""
