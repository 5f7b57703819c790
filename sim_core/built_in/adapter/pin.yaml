# Written by `python -m tests.support.network.pin`.

version: bc49df080c8f21128c71ce985ecaa61b2800f6be367a900488c405f143adbe09

readers: {}

baseline: 938a4b053de957dece4b76230fc7acbf7c2c59a0efd78ab5551bdbf3e4ec2b20

files:

  __init__.py: 459917876f8ea8b37a098c69bd8d9de1

  adversaries.py: 4882f9a69f733f255b42feffaeb0e36e

  arrays.py: 6a66209aeabae4412ca4314ec1c24f2d

  consensus.py: 98356c34be5157abe48422c70418c1c2

  detectors/__init__.py: 2514d7af95819897c3619515987fb558

  detectors/base.py: ddaa86cc1dba8c8999c5ebf064e2effa

  detectors/ecod.py: fa732a78025161b9aef0b387afc5d619

  detectors/half_space_trees.py: a6c8d4531f9731d8e8a05e476b0a1e77

  detectors/hbos.py: e9cfdc1596f6d6f2a84bb33282c5f6ac

  detectors/isolation_forest.py: 25d1991a65203877600002913deaa8d7

  detectors/mahalanobis.py: 139ea59a1859bc5cf535ee6f74173666

  detectors/moments.py: 5891170abf437123829539789345de81

  detectors/window.py: 622839885a84868f7450ece0bcd24a9c

  dissemination/__init__.py: a2f83dc479ca7b80666d70b205ce64a0

  dissemination/base.py: 6c5f76ccb390aaeeca9a6528773035ca

  dissemination/gossip.py: 03e56a1d28a56d22da4d23f0ce24910a

  entries.py: a9e931040c0b641a15acbdec0973dabc

  kernels.py: 64af2709e379a036481752d89b13549f

  metrics.py: 58dd32d4d0c5c7b0d07e74ab7abe3097

  network.py: 17d19e6ab1e136381d079a3c21b78649

  node_partition.py: 6fd27322f1fbd0cf8f4d2d80435f1a24

  partitioning.py: f00a1c58d78b65fefc7dac26fc079fa6

  phases.py: 2ed5ade96ed0663710fe3aeee623b938

  philox.py: 01ee894affe9827bf916e43a6713560a

  plugins.py: fd542f3f18d064965dfefdffe4ee443c

  proposing.py: 787d8f8a27307214e7024a2b4469e208

  random_streams.py: 85798c844b3faad7a9c6a1009bf24d9f

  settings/__init__.py: 94435a9df29f558804adba6b20284607

  settings/communication.py: ff4a53f8f67438dfcbc62f22bd558b24

  settings/detectors.py: 6852d1702324a71bbb18f627d7422800

  settings/protocol.py: d0083444af26167cfe3807fe0bde2038

  settings/traffic.py: c6c706b4f54f2f6ae93e823d431b60d9

  signatures.py: 6115e3a25bbb4b7e223701781c187a88

  simulated_network.py: e3fcd80fca5666f1e7f9f992d994751a

  state.py: 56783444474a0e6a5dadcae431da6c52

  state_layout.py: eabfcfc9476fc93eaefde2d83cb94a4d

  topology.py: 19cdb2cfc71b2deb5f05c7721ab6392a

  traffic/__init__.py: 41aa501ec68c2fd0e04f2e559f1dc2d7

  traffic/base.py: eb336b64f1bcfd7480941081181c557f

  traffic/catalogue.py: b535ba05868205b0020f317b4fbd2d19

  traffic/catalogue.yaml: 011baa2dac6397da5f73718cf6836731

  traffic/datasets.py: 978c86154ca2ee423475898b7e9a2f95

  traffic/features.py: 23e261608fa86c3df93eee943638dfea

  traffic/nab.py: f41456ec92333f2a42d239f0205cda04

  traffic/nsl_kdd.py: 4dfdc20baa78b3ef940aff352e3cea9d

  traffic/profiles.py: eade9b33e71f30fc74aa0b8e2b09e1c0

  traffic/reading.py: 79e04d5137b893e51ef51f15baaa45a9

  traffic/replay.py: 279e0230d635a6966b2a74eb702f9608

  traffic/rows.py: 25a55c1830f440e5b1920ef5fba6ebc9

  traffic/scaling.py: e756c3bb3763663c51304771434264a3

  traffic/side_by_side.py: ef58e648125b3e321fc9dad4440d52b8

  traffic/smtp.py: 9c66c90b03b899c2b469cd5daef1e402

  traffic/split.py: ef468f1d719cba43c8d511f51c986788

  traffic/synthetic.py: aacf87a92f49ac068bc145e27f279f8b

  traffic/tables.py: 4c57e8853192ffbfb20a5af050e3b327

  traffic/user_table.py: 47089a80dac684a961dec0d534529bc1

  worms.py: 539da36e607d655157068086132ef90e

  ../../text/delimited.py: da991e3fa316fbe36f239cfb22a42e01
