"""Archives: experiments in one ZIP file, from which a stranger can verify and repeat them.

An archive gets published, so it has two aims that pull against each other. It must hold every file
that the runs need, and it must give away nothing else of the author's folder or machine, not even a
name. A ZIP file of the project would fail the second aim, and a ZIP file of the results the first.
So an archive is built anew, as a small project that looks as if it had never had any other files.
The folders of the author's machine are replaced by relative paths in its ledger and its versions. That
changes no run key and no hash chain, because neither is computed from those paths.

Terms: the *author* makes the archive, and a *reviewer* receives it. A *version* is the stored snapshot
of the project that runs were executed in (`sim_core/versions`). A file is *packed* or *left out*, always
with a reason. A left-out file that runs need is *missing*: the reviewer can then read and verify the
results, but cannot repeat those runs.

`quorumlab archive` (`flows/cli/commands/archive.py`) takes these steps. `staging.py` calls 1 to 5.

1. `needs.py` decides which files of each version the runs need, from what they were seen to use.
2. `project.py` packs those files, unless one is excluded (`choices.py`), seems to hold a secret
   (`privacy.py`), or is private in another way. It has the reasons for leaving out a file that runs
   need, and `needs.py` those for the other files.
3. `outputs.py` and `tables.py` pack what the runs printed and wrote, except copies of left-out files.
4. `names.py` knows the names of left-out files, and `privacy.py` the folders of this machine. Both are
   removed from the texts of runs, and from the records in the next step.
5. `records.py` and `settings.py` rewrite the versions and the experiments, which are copied with their
   runs into a new ledger. Other experiments, checkpoints and logs stay behind.
6. The command writes the reports again from that ledger, because copies of the author's reports could
   have local paths or stale results. `environment.py` pins the libraries, `description.py` adds a
   README and metadata, and `container.py` writes the ZIP file with checksums.
7. `listing.py` tells the author what was packed and left out, because no check finds every secret.

`quorumlab reproduce` (`flows/cli/commands/reproduce.py`) checks and unpacks the file (`container.py`),
verifies the ledger, asks for consent, and repeats a sample of the runs (`repeating.py`).

Example: `shop.py` reads `data/prices.csv`. Beside it lie `notes.txt`, which no run opened, and `.env`,
which the model reads. The archive has `project/shop.py` and `project/data/prices.csv`. The name
`notes.txt` appears nowhere in it. `.env` is left out as well, and since `shop.py` names it anyway, the
archive lists it as missing, without its hash.
"""
