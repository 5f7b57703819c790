# Nodes fetch missing updates from random neighbours.
kind: pull
fanout: 1 # neighbours that a node contacts per step
latency: 0 # extra steps that a message takes to arrive
loss: 0.0 # probability that an exchange is lost
batch: 10 # maximum proposals and decisions per message
lifetime: 100
