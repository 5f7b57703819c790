# Written by `python -m tests.support.network.pin`.

version: bc49df080c8f21128c71ce985ecaa61b2800f6be367a900488c405f143adbe09

readers: {}

baseline: 938a4b053de957dece4b76230fc7acbf7c2c59a0efd78ab5551bdbf3e4ec2b20

files:

  __init__.py: 459917876f8ea8b37a098c69bd8d9de1

  adversaries.py: 6946ed4f46729fb8a1363c3c19a10d90

  arrays.py: 6a66209aeabae4412ca4314ec1c24f2d

  consensus.py: 72c4b30d2d93eb2311c3c50c3abd022b

  detectors/__init__.py: c1c21ccd80622801f514782e91a89e9b

  detectors/base.py: 438a634be9999b1052c0f6face501035

  detectors/ecod.py: dd145d11b541211117b20b13cfbe5b63

  detectors/half_space_trees.py: 75c8b7c370b36e7e9af6e4cadd7a23e9

  detectors/hbos.py: 04f259359e7ae564a0291e384978f3bc

  detectors/isolation_forest.py: 57890a05dc77c1368a25797751b5a58a

  detectors/mahalanobis.py: da7db3972a789bc8fcb459b08b4d19dd

  detectors/moments.py: 549ef060eb6d585ebe7224278517c96d

  detectors/window.py: 143bab4b54b80cc1ebb67f4f7dd210cb

  dissemination/__init__.py: a719f19647eac91ed8576a2135c73bb6

  dissemination/base.py: 99b8a966863df59e3fd32b58aa6f5244

  dissemination/gossip.py: 6aae77b92d01aaa7115c58c54e70919d

  entries.py: 5d16deaae66af3271a0fd6d2c0edcc76

  kernels.py: 535c32c41cde72b84def751f4d773eef

  metrics.py: e3017a6109ba9e641a892c17e5d44783

  network.py: 05c8f36f8f840cb752de024a72e833aa

  node_partition.py: 9378d65a78ab5565d448faab8dbc5f13

  partitioning.py: d98fc43fe9bc1eb6e21fe265f18844ba

  phases.py: cc051144c7ea183aa83e1a4e9df31ed1

  philox.py: 01ee894affe9827bf916e43a6713560a

  plugins.py: fb32c2519616ce5b7adac046a6fc2e1c

  proposing.py: 2f1d5ff1fdf46fac98627f8207128ee5

  random_streams.py: 2760386b273e9ee9b6139bf71b47655e

  settings/__init__.py: edcfe51dbcbb7c33a52c7406b700a9a6

  settings/communication.py: ff4a53f8f67438dfcbc62f22bd558b24

  settings/detectors.py: 3381d71f1cd4d72be971c8fdcd144509

  settings/protocol.py: 47e4bfc5c9f8dee4b58d54a16021e757

  settings/traffic.py: b491cab6f110217ec2cbb275e325418c

  signatures.py: e54986c20eefb6a31d186202ea347fcd

  simulated_network.py: 8868d65fef4fc73f7a15963eabe6641b

  state.py: a426c5506b3a3197562346203a4d0982

  state_layout.py: d148b8daa66f69dd84060a39c9d74cb1

  topology.py: 933f309a1131dc8a6df10d505bde6a76

  traffic/__init__.py: 6afbef3b0eaf8826b3b9dd50ebb91ffc

  traffic/base.py: eb336b64f1bcfd7480941081181c557f

  traffic/catalogue.py: 4e991e3bc72f40a2ccc8f64ca39d90e5

  traffic/catalogue.yaml: 130525456566f872c5b50f14d5a81e3b

  traffic/datasets.py: 978c86154ca2ee423475898b7e9a2f95

  traffic/features.py: 0b8a03819946d68bb4ea890f03c5b444

  traffic/nab.py: 4aa848331ea572c722f8ee6c6b1d7d25

  traffic/nsl_kdd.py: 6c726af1a6b0b9da767fedb2237cf1d6

  traffic/profiles.py: 43cac5abdcce11f2926b8c611e6f4103

  traffic/reading.py: 31e8616a4df294889604b8b4fe1abd01

  traffic/replay.py: 05be1f84d6f5311d226e74c8ad038e83

  traffic/rows.py: 72f7cf737d25086fad600ead5608844f

  traffic/scaling.py: e7f6595eec71c109a6201b0ef49541fa

  traffic/side_by_side.py: 2f9b6d899c78a49fe6cbfb642c5ebd2c

  traffic/smtp.py: 8eac4225156fc3ed470474010164ac64

  traffic/split.py: 9467529204e714bb59a4c441a6148f66

  traffic/synthetic.py: 065af4b9661e2ef86b0431222d244a5a

  traffic/tables.py: 6d8688998f5d4ecc6f05123d601fa526

  traffic/user_table.py: f43766e3bd0aa48dcabae5ff7099d746

  worms.py: 8d551c66dd47f21cb029fb5289ddcdbe

  ../text/delimited.py: 4e280372f69a52e3e179f3d9c79d4dc9
