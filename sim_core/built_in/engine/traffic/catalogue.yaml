# Public data sets. A table matches the first entry whose `columns` it has. A headerless file gets the
# `names` of the entry with the same column count. Settings in traffic.columns take precedence.
#   label: label column; benign: benign labels, * is a wildcard
#   missing: handling of missing values, see traffic.missing
#   replace_invalid_bytes: bytes that are not UTF-8 become U+FFFD. Without this, the file is refused
- title: CSE-CIC-IDS2018
  columns: [Flow Duration, Tot Fwd Pkts, Label]
  label: Label
  benign: [BENIGN]

- title: CIC-IDS2017
  columns: [Flow Duration, Label]
  label: Label
  benign: [BENIGN]
  replace_invalid_bytes: true # the labels of web attacks have the byte 0x96, and in copies U+FFFD

- title: UNSW-NB15
  names: >-
    srcip sport dstip dsport proto state dur sbytes dbytes sttl dttl sloss dloss service Sload Dload Spkts Dpkts
    swin dwin stcpb dtcpb smeansz dmeansz trans_depth res_bdy_len Sjit Djit Stime Ltime Sintpkt Dintpkt tcprtt
    synack ackdat is_sm_ips_ports ct_state_ttl ct_flw_http_mthd is_ftp_login ct_ftp_cmd ct_srv_src ct_srv_dst
    ct_dst_ltm ct_src_ltm ct_src_dport_ltm ct_dst_sport_ltm ct_dst_src_ltm attack_cat Label
  columns: [dur, proto, attack_cat, label]
  label: attack_cat
  benign: ["", Normal]
  missing: zero

- title: NetFlow v2 (NF-UNSW-NB15-v2 and others)
  columns: [IN_BYTES, OUT_BYTES, Attack]
  label: Attack
  benign: [Benign]

- title: CTU-13
  columns: [StartTime, Dur, SrcAddr, TotBytes, Label]
  label: Label
  benign: [flow=Background*, flow=*Normal*]
  missing: zero

- title: Zeek conn.log with labels, IoT-23
  columns: [id.orig_h, conn_state, label]
  label: label
  benign: [Benign]
  missing: zero

- title: Bot-IoT
  columns: [attack, category, subcategory]
  label: category
  benign: [Normal]
  missing: zero

- title: TON_IoT
  columns: [label, type]
  label: type
  benign: [normal]
  missing: zero

- title: KDD Cup 1999
  names: >-
    duration protocol_type service flag src_bytes dst_bytes land wrong_fragment urgent hot num_failed_logins
    logged_in num_compromised root_shell su_attempted num_root num_file_creations num_shells num_access_files
    num_outbound_cmds is_host_login is_guest_login count srv_count serror_rate srv_serror_rate rerror_rate
    srv_rerror_rate same_srv_rate diff_srv_rate srv_diff_host_rate dst_host_count dst_host_srv_count
    dst_host_same_srv_rate dst_host_diff_srv_rate dst_host_same_src_port_rate dst_host_srv_diff_host_rate
    dst_host_serror_rate dst_host_srv_serror_rate dst_host_rerror_rate dst_host_srv_rerror_rate label
  also: difficulty # NSL-KDD's extra last column
  columns: [protocol_type, srv_count, label]
  label: label
  benign: [normal, normal.]
