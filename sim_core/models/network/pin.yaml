# Written by `python -m tests.pin`.

version: bc49df080c8f21128c71ce985ecaa61b2800f6be367a900488c405f143adbe09

readers: {}

baseline: 938a4b053de957dece4b76230fc7acbf7c2c59a0efd78ab5551bdbf3e4ec2b20

files:

  ../delimited.py: 4e280372f69a52e3e179f3d9c79d4dc9

  __init__.py: 459917876f8ea8b37a098c69bd8d9de1

  adversaries.py: 4bd70aaff5ca156624d16e3326e60e1d

  arrays.py: 6a66209aeabae4412ca4314ec1c24f2d

  consensus.py: 72c4b30d2d93eb2311c3c50c3abd022b

  detectors/__init__.py: 2b99d58b8344a586de2cb937cd3c7263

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

  entries.py: b6c5700a0634bc34ed5e3fc062c775d8

  kernels.py: 535c32c41cde72b84def751f4d773eef

  metrics.py: 4976be300b36f5f1906aa3f0ae52dae8

  network.py: 98ee438a21795c25512b88432b75e74f

  node_partition.py: be158295db4bd093e1f6b584da2c4762

  partitioning.py: afa10196afa082efc1f74312ab1c4515

  phases.py: cc051144c7ea183aa83e1a4e9df31ed1

  philox.py: 01ee894affe9827bf916e43a6713560a

  proposing.py: 2f1d5ff1fdf46fac98627f8207128ee5

  random_streams.py: 2760386b273e9ee9b6139bf71b47655e

  settings/__init__.py: bac563553b6d35d9cdf06fba4bc06d48

  settings/communication.py: ff4a53f8f67438dfcbc62f22bd558b24

  settings/detectors.py: e1da88305dc43fc6ffc79b11ab12af94

  settings/protocol.py: 2139ee37fd950afa74dc637f75a526ce

  settings/traffic.py: f2b83bcecc9f8872724a5c222bda37e5

  signatures.py: e54986c20eefb6a31d186202ea347fcd

  simulated_network.py: 8868d65fef4fc73f7a15963eabe6641b

  state.py: 57144711d90b0664b708c32ce037d28e

  state_layout.py: 6f1b48a8f51b150716671cb0f475a3da

  topology.py: 933f309a1131dc8a6df10d505bde6a76

  traffic/__init__.py: 0ba3736df7854743e52b08acb17a9113

  traffic/base.py: eb336b64f1bcfd7480941081181c557f

  traffic/catalogue.py: c469b9f1e0852ae471c7dfa43077e316

  traffic/catalogue.yaml: 130525456566f872c5b50f14d5a81e3b

  traffic/datasets.py: f7e3250d206e9274a230ed2040cd6ec1

  traffic/features.py: 0b8a03819946d68bb4ea890f03c5b444

  traffic/nab.py: 4aa848331ea572c722f8ee6c6b1d7d25

  traffic/nsl_kdd.py: 6c726af1a6b0b9da767fedb2237cf1d6

  traffic/profiles.py: 43cac5abdcce11f2926b8c611e6f4103

  traffic/reading.py: d4cf237e2ca90614197f689e7b2c7673

  traffic/replay.py: 05be1f84d6f5311d226e74c8ad038e83

  traffic/rows.py: 246eb3eef0066866ef1c1aea45fd8778

  traffic/scaling.py: de715443ed295bee999683265c9d540b

  traffic/side_by_side.py: 2f9b6d899c78a49fe6cbfb642c5ebd2c

  traffic/smtp.py: 8eac4225156fc3ed470474010164ac64

  traffic/split.py: 9467529204e714bb59a4c441a6148f66

  traffic/synthetic.py: 065af4b9661e2ef86b0431222d244a5a

  traffic/tables.py: 9a77f77d4282bf301b72055a165e6362

  traffic/user_table.py: 2ab12ab4a33019eec2386fa5a5a0c8ac

  worms.py: 8d551c66dd47f21cb029fb5289ddcdbe
