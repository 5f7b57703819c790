# A graph from a text file, two node numbers (from 0) per line: topology.path=FILE.
kind: edge_list
path: null
