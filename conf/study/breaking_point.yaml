# @package _global_
# How many colluding nodes does each rule survive? docs/built-in/studies.md has the results.
defaults:
  - override /model: network
  - override /adversary: colluder

experiment:
  replicates: 30

simulation: {nodes: 50}

comparison:
  metrics: [f1, benign_blocked_share, detected_share, false_confirmations]

points:
  majority-0: [consensus=majority, adversary.share=0]
  majority-0.1: [consensus=majority, adversary.share=0.1]
  majority-0.2: [consensus=majority, adversary.share=0.2]
  majority-0.3: [consensus=majority, adversary.share=0.3]
  majority-0.35: [consensus=majority, adversary.share=0.35]
  majority-0.4: [consensus=majority, adversary.share=0.4]
  majority-0.45: [consensus=majority, adversary.share=0.45]
  majority-0.5: [consensus=majority, adversary.share=0.5]
  weighted-0: [consensus=weighted, adversary.share=0]
  weighted-0.1: [consensus=weighted, adversary.share=0.1]
  weighted-0.2: [consensus=weighted, adversary.share=0.2]
  weighted-0.3: [consensus=weighted, adversary.share=0.3]
  weighted-0.35: [consensus=weighted, adversary.share=0.35]
  weighted-0.4: [consensus=weighted, adversary.share=0.4]
  weighted-0.45: [consensus=weighted, adversary.share=0.45]
  weighted-0.5: [consensus=weighted, adversary.share=0.5]
  supermajority-0: [consensus=supermajority, adversary.share=0]
  supermajority-0.1: [consensus=supermajority, adversary.share=0.1]
  supermajority-0.2: [consensus=supermajority, adversary.share=0.2]
  supermajority-0.3: [consensus=supermajority, adversary.share=0.3]
  supermajority-0.35: [consensus=supermajority, adversary.share=0.35]
  supermajority-0.4: [consensus=supermajority, adversary.share=0.4]
  supermajority-0.45: [consensus=supermajority, adversary.share=0.45]
  supermajority-0.5: [consensus=supermajority, adversary.share=0.5]
  bft-0: [consensus=bft, adversary.share=0]
  bft-0.1: [consensus=bft, adversary.share=0.1]
  bft-0.2: [consensus=bft, adversary.share=0.2]
  bft-0.3: [consensus=bft, adversary.share=0.3]
  bft-0.35: [consensus=bft, adversary.share=0.35]
  bft-0.4: [consensus=bft, adversary.share=0.4]
  bft-0.45: [consensus=bft, adversary.share=0.45]
  bft-0.5: [consensus=bft, adversary.share=0.5]
