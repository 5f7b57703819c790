# Validation is skipped.
mode: "off"
