"""Text from users and for them: limits when it is read, escaping and wording when it is shown."""
