"""What quorumlab needs of the host that it runs on: its folders, and its operating system.

`folders` has the places that quorumlab writes to, and the ways to write there so that neither a
kill nor a second command harms a file. `machine` has what differs between operating systems, such
as how many processors a container may use. `log` has the loggers, and `extras` names the extra that
installs a missing package.
"""
