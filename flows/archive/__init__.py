"""Archives: experiments in one ZIP file, from which someone else can verify and repeat them.

An archive gets published, so it has two conflicting goals. It must contain every file that the runs
need, and it must reveal nothing else about the author's folder or machine, not even a file name. A
ZIP file of the project would miss the second goal, and a ZIP file of the results would miss the
first. An archive is therefore built from scratch, as a small project that shows no trace of the
author's other files. In the archive's ledger and versions, the folders of the author's machine are
replaced by relative paths. This changes no run key and no hash chain, because neither is computed
from those paths.

Terms: the *author* makes the archive, and a *reviewer* receives it. A *version* is a stored
snapshot of the project's code and data (`sim_core/versions`). Runs are executed in such a snapshot.
A file is either *packed* or *left out*, and a reason is recorded for every left-out file. If the
runs need a left-out file, that file is called *missing*. The reviewer can then read and verify the
results, but cannot repeat those runs.

`quorumlab archive` (`flows/archive/packing.py`) takes the following steps. `staging.py`
coordinates steps 1 to 5. The modules of steps 1 to 4 and of step 7 are in `contents/`.

1. `needs.py` decides which files of each version the runs need, based on the files that the runs
   were observed to use.
2. `project.py` packs those files, unless a file is excluded (`choices.py`), seems to contain a
   secret (`privacy.py`), or is private for another reason. `project.py` defines the reasons for
   leaving out a file that runs need, and `needs.py` defines the reasons for the other files.
3. `outputs.py` and `tables.py` pack what the runs printed and the files that they wrote, except for
   copies of left-out files.
4. `names.py` collects the names of left-out files, and `privacy.py` recognises the paths of folders
   on the author's machine. These names and paths are removed from the text files that the runs
   wrote. The next step removes them from quorumlab's own records too.
5. `records.py` and `settings.py` rewrite the versions and the experiments. The experiments and
   their runs are then copied into a new ledger. Other experiments, checkpoints and logs are not
   copied.
6. The command generates the reports again from the new ledger, because the author's reports could
   contain local paths or stale results. `environment.py` pins the libraries, `description.py` adds
   a README and metadata, and `container.py` writes the ZIP file with checksums.
7. `listing.py` shows the author which files were packed and which were left out, because no
   automatic check finds every secret.

`quorumlab reproduce` (`flows/archive/reproducing.py`) checks and unpacks the file
(`container.py`), verifies the ledger, asks for consent, and repeats a sample of the runs
(`repeating.py`).

Example: `shop.py` reads `data/prices.csv`. The project also contains `notes.txt`, which no run
opened, and `.env`, which the model reads. The archive contains `project/shop.py` and
`project/data/prices.csv`. The name `notes.txt` appears nowhere in the archive. `.env` is left out
as well. Since `shop.py` mentions `.env` anyway, the archive lists it as missing, without its hash.
"""
