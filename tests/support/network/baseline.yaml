# Written by `python -m tests.support.network.choices`: the result of one small run per choice.
traffic=gaussian:
  head: 11dbf4fbb2f56374446b294103180b2de01cdc91d5a51fdc17b1e1d636ffd4b8
  f1: 0.0
  auroc: null
  detection_delay_steps: null
  true_confirmations: 0.0
  messages_sent: 0.0
traffic=nab:
  head: 4286cb2a25d5ff15809cf8c66177222c8042e207e87659beb2bf656f0020cb68
  f1: 0.0
  auroc: null
  detection_delay_steps: null
  true_confirmations: 0.0
  messages_sent: 0.0
traffic=nsl_kdd:
  head: 6068f9577b301bd181288cfba1d2c0a5eb71ab37b05524da694f532edd954226
  f1: 0.358721
  auroc: 0.890862
  detection_delay_steps: 9.25
  true_confirmations: 1.0
  messages_sent: 1104.0
traffic=smtp:
  head: 7a369fb077257c9d40df1dadaf7ef44e55216c52f5f042b6aa689a79538d814b
  f1: 0.0493827
  auroc: 0.696209
  detection_delay_steps: 12.0
  true_confirmations: 0.0
  messages_sent: 0.0
traffic=synthetic:
  head: 506f9aaaf95e8f44543c5906f8bb4032f16d5ae236da6de832ee0ead17556a7b
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 606.0
traffic=table:
  head: 5c7bc3bb1831f04d0f4e10396178cbb0927f1ce307c9dbe5619f441fe205fb93
  f1: 0.0542495
  auroc: 0.534822
  detection_delay_steps: 12.0
  true_confirmations: 0.0
  messages_sent: 0.0
detector=cusum:
  head: 6f9cc97e2f229befc1b57df5f808f85cca8d2abd15755bebbb08a34bd81b4768
  f1: 0.9333
  auroc: 0.918789
  detection_delay_steps: 9.5
  true_confirmations: 0.0
  messages_sent: 1127.0
detector=ecod:
  head: 95212832346d8344b0bdd5a19c31ac525a0b7dd1080d566e3bbffaf978ceab19
  f1: 0.951657
  auroc: 0.980561
  detection_delay_steps: 4.5
  true_confirmations: 2.0
  messages_sent: 710.0
detector=ewma:
  head: faa63115392693734406c694a289bb2f98a037e5f8866ca6fc2804b172c96a91
  f1: 0.935277
  auroc: 0.931661
  detection_delay_steps: 9.5
  true_confirmations: 0.0
  messages_sent: 1126.0
detector=half_space_trees:
  head: c9b59dafb53ee0c2f2c7246b20f3e7fe0e6f507f885849eba823c8eb7399f4ea
  f1: 0.606083
  auroc: 0.955129
  detection_delay_steps: 9.5
  true_confirmations: 0.0
  messages_sent: 891.0
detector=hbos:
  head: 94f4c8f5e36181c3f7d1cc42300b7ae23560e0018c924d81c44a755e709f2405
  f1: 0.949157
  auroc: 0.96025
  detection_delay_steps: 2.5
  true_confirmations: 2.0
  messages_sent: 785.0
detector=isolation_forest:
  head: 15db801608317e5d688672c42734017f468c04cad2788f755ebcb1181a25d2fc
  f1: 0.841913
  auroc: 0.988369
  detection_delay_steps: 7.0
  true_confirmations: 1.0
  messages_sent: 710.0
detector=mahalanobis:
  head: db44e78961123fba6d94b0bce8fe1ec62631679f92110b936b1e4c249ee594c5
  f1: 0.989045
  auroc: 0.999931
  detection_delay_steps: 4.5
  true_confirmations: 2.0
  messages_sent: 916.0
detector=zscore:
  head: 329d1bd068b51dd590aafce58c3c901f77fdc36767c0c75452186cfa9e8d2cfc
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 606.0
topology=complete:
  head: 0d1dac9939291eb68b986aafda56b229a9b400ffd00bac445bcf7ff2c06a3f99
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 6.5
  true_confirmations: 1.0
  messages_sent: 1008.0
topology=edge_list:
  head: 702641895a71e33e6b6ef14107b4aee63764f62eff70c9b223e8458b20c6836c
  f1: 0.991856
  auroc: 0.999945
  detection_delay_steps: 9.5
  true_confirmations: 0.0
  messages_sent: 150.0
topology=lattice:
  head: e4338bd5e69e859141867d24912b6bba41fa02e6becf3a4864f69d9583ff0dd8
  f1: 0.992479
  auroc: 0.999944
  detection_delay_steps: 9.5
  true_confirmations: 0.0
  messages_sent: 845.0
topology=random:
  head: 1ece31833dab2edc751d0fc0108c5a0c55cbed000e647a180ff237e34270f790
  f1: 0.992139
  auroc: 0.999944
  detection_delay_steps: 7.0
  true_confirmations: 1.0
  messages_sent: 937.0
topology=ring:
  head: e38dcb259a3cd00db065e6ee264aef022af31f1ebcc9b4b4efb24605962fc53b
  f1: 0.991128
  auroc: 0.999945
  detection_delay_steps: 9.5
  true_confirmations: 0.0
  messages_sent: 793.0
topology=scale_free:
  head: 09cc3e65f3f291dadbb69a306b9d573c34406433f07397fbc6d9b07ce9c12551
  f1: 0.99168
  auroc: 0.999944
  detection_delay_steps: 7.0
  true_confirmations: 1.0
  messages_sent: 949.0
topology=small_world:
  head: 17a8a385cd67372170d2303c71b516266941faffdeaca7a22dab985474f82f86
  f1: 0.991147
  auroc: 0.999945
  detection_delay_steps: 9.5
  true_confirmations: 0.0
  messages_sent: 832.0
dissemination=centralised:
  head: 35ffeafc74f5649adc7a8c526a2765098e4ea06362cce657fb69f0804c592854
  f1: 0.998946
  auroc: 1.0
  detection_delay_steps: 4.5
  true_confirmations: 1.0
  messages_sent: 748.0
dissemination=flood:
  head: c56219c40427006e4c6305153cdca1a6464377801924cd86a6207598a4044932
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 11907.0
dissemination=ledger:
  head: 034f2f046b35bb4462efbe9649d490a3eb5656349c2c0264b48b4caa511a3ad8
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 606.0
dissemination=none:
  head: 0c0ebd314720be8ac1048a2d60b3741722af65c745c6d5ae15d12a39e75be54a
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 4.5
  true_confirmations: 64.0
  messages_sent: 0.0
dissemination=pull:
  head: 52a691bc6781e9e30b21cc2cf092ce9ba4095b1129401556e7d51262cf4e0b92
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 7.0
  true_confirmations: 1.0
  messages_sent: 870.0
dissemination=push:
  head: 052b83b31834198e6d1b6dc7b8d7f66dbdf56d6c3fca59cba76839458e934909
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 9.5
  true_confirmations: 0.0
  messages_sent: 218.0
dissemination=push_pull:
  head: f75a9d6c20dbbfce69a7a8ae26f4d3d87515b6c690df9cfc04d97d1b0d9d371f
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 6.5
  true_confirmations: 1.0
  messages_sent: 1008.0
consensus=bft:
  head: dce0c7b13f43f789659d6dfaa2e677c642226164f602d846aac6d3375daffe2d
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 7.0
  true_confirmations: 1.0
  messages_sent: 3097.0
consensus=majority:
  head: c206471c0c941499bac845daec830ecd7fa0e0c1be732fc8beee4b2a3ce4de6d
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 5.0
  true_confirmations: 12.0
  messages_sent: 2587.0
consensus=supermajority:
  head: b5cca1655612bfd91e0ce5f9d33290964cbb4767171cb0f3aa2b1aa249884f57
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 7.0
  true_confirmations: 4.0
  messages_sent: 3097.0
consensus=weighted:
  head: c72612cb629809361191d33f2b183895603198ea48bd1032833eb9fd067e2c41
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 5.0
  true_confirmations: 12.0
  messages_sent: 2586.0
adversary=colluder:
  head: 66f63512a35f3a32f3100531ddbe53347cf7a6b32d9991987b930229652f7760
  f1: 0.996047
  auroc: 0.999926
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 640.0
adversary=flipper:
  head: f2131ae533086517767b2e51e3b47f58561a9a7fdbc87046608f7cf6009a340a
  f1: 0.996047
  auroc: 0.999926
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 606.0
adversary=none:
  head: 80b896a80a7badc0bd3c41c0adda3d4da0f91aaf883547b39808b01065b57afe
  f1: 0.99606
  auroc: 0.999946
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 606.0
adversary=poisoner:
  head: 36d45332e0539a3dd48dc13d6f704d9cfc1e0493fa4b2569fd2bc84bbbe5f3ff
  f1: 0.996047
  auroc: 0.999926
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 640.0
adversary=random_voter:
  head: 7ee626dcae5aec4913e917815d6ebee0747b7acf9f1865c204d95d3d381291d5
  f1: 0.996047
  auroc: 0.999926
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 606.0
adversary=silent:
  head: 08124d7715d26f5b50b09ec08a2878b32624baaaa07a7bc12d0414b1c4d94333
  f1: 0.996047
  auroc: 0.999926
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 394.0
adversary=sleeper:
  head: 27889f1c8e2d7ed3efc4e84ab44f401f6a9a637189b1f5b213cf5e416e088809
  f1: 0.996047
  auroc: 0.999926
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 606.0
adversary=sybil:
  head: 65da0987ca2df15982f0ce80087b04d829f498135751b8deb2dd732a0be5dd83
  f1: 0.996017
  auroc: 0.999927
  detection_delay_steps: 5.0
  true_confirmations: 1.0
  messages_sent: 912.0
