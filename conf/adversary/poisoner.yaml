# Proposes signatures of its own benign traffic, to get that traffic blocked.
kind: poisoner
share: 0.2
