"""Put the outputs of runs into the user's project, once each, and without harming a file.

`pending` records what is still to be delivered. `delivery` decides which outputs may be written, with
special care for `databases`, and `placing` writes them.
"""
