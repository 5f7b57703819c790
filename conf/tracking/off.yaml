# quorumlab publishes nothing, and the results stay in the workspace.
kind: "off"
uri: null
replicates: false
