# Nodes forward each new update once to all neighbours, in the next step.
kind: flood
latency: 0 # extra steps that a message takes to arrive
loss: 0.0 # probability that an exchange is lost
batch: 10 # maximum proposals and decisions per message
lifetime: 100
