"""The network model. Any change here can affect results, so this folder's hash is the model version."""
