# Results stay in the workspace.
kind: "off"
uri: null
replicates: false
