# Written by `python -m tests.pin`.

version: bc49df080c8f21128c71ce985ecaa61b2800f6be367a900488c405f143adbe09

readers: {}

baseline: 938a4b053de957dece4b76230fc7acbf7c2c59a0efd78ab5551bdbf3e4ec2b20

files:

  __init__.py: 459917876f8ea8b37a098c69bd8d9de1

  adversaries.py: 78560bf55b2db788ef769878fe000f84

  arrays.py: b4bf6821faecae9ed0604521ff1e6da0

  consensus.py: d46d949649b5f1df5aea330936d25b16

  detectors/__init__.py: 6fd219420e14f58cc6cc01109da9118f

  detectors/base.py: 50f4c05819cc56682b3e79e194bd70d0

  detectors/ecod.py: dd145d11b541211117b20b13cfbe5b63

  detectors/half_space_trees.py: 721a1586f0170b5c9b100a6a7c6f9f1a

  detectors/hbos.py: 04f259359e7ae564a0291e384978f3bc

  detectors/isolation_forest.py: f545a2843997fbe7484fb1e13125aa08

  detectors/mahalanobis.py: f80e0502f79d2ec8441b044daff7ad5e

  detectors/moments.py: 3da8dc1767c1d841b1b3f6b3a251c47a

  detectors/window.py: 143bab4b54b80cc1ebb67f4f7dd210cb

  dissemination/__init__.py: a719f19647eac91ed8576a2135c73bb6

  dissemination/base.py: 328b9ef6d776376be6d8742da82b8112

  dissemination/gossip.py: 6aae77b92d01aaa7115c58c54e70919d

  entries.py: 3163b38c5cf40f5807ae4bf5b8f1c9be

  kernels.py: 535c32c41cde72b84def751f4d773eef

  metrics.py: 4976be300b36f5f1906aa3f0ae52dae8

  network.py: 98ee438a21795c25512b88432b75e74f

  node_partition.py: e99e2bdc2608099a2007b66b2b1fc683

  partitioning.py: 711ca62f1a7ade1523f79d95446272c0

  phases.py: edb5930703a1fc96e7c243534c302063

  philox.py: 01ee894affe9827bf916e43a6713560a

  proposing.py: 2f1d5ff1fdf46fac98627f8207128ee5

  random_streams.py: 79a4cf31b8249764b6de645912427bd1

  settings/__init__.py: f1c06734c8fda3282a53af58a4298494

  settings/communication.py: 53afdb1e012777f180fb11134e0eb483

  settings/detectors.py: 68a15fad781ddb7b7c315c6998bf3ee7

  settings/protocol.py: e37781d2607537152d365b23e80f7a87

  settings/traffic.py: cc1d6d1bde870b9684f29ec8947e4ba2

  signatures.py: e54986c20eefb6a31d186202ea347fcd

  simulated_network.py: 8868d65fef4fc73f7a15963eabe6641b

  state.py: 57144711d90b0664b708c32ce037d28e

  state_layout.py: 6f1b48a8f51b150716671cb0f475a3da

  topology.py: 2d1b6f428347d240c223f829b569a387

  traffic/__init__.py: 0ba3736df7854743e52b08acb17a9113

  traffic/base.py: a63a69ed71c6c2bf49c6d986d19a1704

  traffic/catalogue.py: c469b9f1e0852ae471c7dfa43077e316

  traffic/catalogue.yaml: 130525456566f872c5b50f14d5a81e3b

  traffic/datasets.py: f7e3250d206e9274a230ed2040cd6ec1

  traffic/features.py: 0b8a03819946d68bb4ea890f03c5b444

  traffic/nab.py: 4aa848331ea572c722f8ee6c6b1d7d25

  traffic/nsl_kdd.py: 6c726af1a6b0b9da767fedb2237cf1d6

  traffic/profiles.py: 43cac5abdcce11f2926b8c611e6f4103

  traffic/reading.py: d4cf237e2ca90614197f689e7b2c7673

  traffic/replay.py: 05be1f84d6f5311d226e74c8ad038e83

  traffic/rows.py: ce3549c372446c0dbbe917f87c6ca5d3

  traffic/scaling.py: de715443ed295bee999683265c9d540b

  traffic/side_by_side.py: db18c531f913a9ed33024025deac43ef

  traffic/smtp.py: 8eac4225156fc3ed470474010164ac64

  traffic/split.py: 9467529204e714bb59a4c441a6148f66

  traffic/synthetic.py: fab4db1b33cc0d749b09b75537153048

  traffic/tables.py: cd3199f1723a1e4768b2e31cfc512b53

  traffic/user_table.py: 2ab12ab4a33019eec2386fa5a5a0c8ac

  worms.py: 8d551c66dd47f21cb029fb5289ddcdbe
