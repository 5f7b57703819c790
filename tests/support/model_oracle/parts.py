"""What a generated model can do with files, in Python and in sh.

The code of a part knows `tag`, a number of its run, and `step`. What a Python part returns, or a shell
part prints, becomes a metric. Each part changes only paths of its own, so that any parts go together.
Outside the project, parts only read.
"""

from typing import NamedTuple


class Part(NamedTuple):
    """One thing that a model does."""

    name: str
    python: str
    shell: str | None = None
    needs: str | None = None
    """The content of `projects` that it works on."""
    repeats: bool = False
    """Whether a model with steps does it in each of them."""
    appends: str | None = None
    """A pattern for the files to which it appends."""
    changes_input: bool = False
    """Whether it changes a file that it has read, so that a later `run` has other inputs."""
    changes_unsaved: bool = False
    """Whether it changes a file of which the workspace has no copy for later commands."""


def _listing(name, python, shell=None):
    """Return a part that lists FOLDERS, without what only quorumlab or Python puts there."""
    python = f"return [line for top in FOLDERS for line in {python} if is_compared(line)]"
    shell = shell and f'for top in $FOLDERS; do {shell}; done | grep -v "workspace\\|__pycache__"'
    return Part(name, python, shell, repeats=True)


LISTINGS = (
    _listing("listdir", "[f'{top}/{name}' for name in os.listdir(top)]", 'ls -A "$top"'),
    _listing(
        "walk",
        "[f'{at}/{name}' for at, _, names in os.walk(top) for name in names]",
        'find "$top" -type d',
    ),
    _listing("rglob", "[f'{path} {path.is_file()}' for path in Path(top).rglob('*')]"),
    _listing(
        "glob_names", "glob.glob(f'{top}/**', recursive=True)", 'ls -d "$top"/* "$top"/*/* 2>&-'
    ),
    _listing(
        "find_files",
        "subprocess.check_output(['find', top, '-type', 'f'], text=True).splitlines()",
        'find "$top" -type f',
    ),
    _listing(
        "kinds_and_modes",
        "[f'{path} {stat.filemode(os.lstat(path).st_mode)}' for path in below(top)]",
        'find "$top" -mindepth 1 -printf "%p %M\\n"',
    ),
    _listing(
        "link_targets",
        "[f'{path} {os.readlink(path)}' for path in below(top) if os.path.islink(path)]",
        'find "$top" -type l -printf "%p %l\\n"',
    ),
)


def _reading(name, path, needs=None):
    python = f"return [zlib.crc32(Path({path!r}).read_bytes())]"
    return Part(name, python, f'cksum < "{path}"', needs, repeats=True)


READINGS = (
    _reading("read", "data/input.txt"),
    _reading("read_nested", "data/deep/er/still.txt", "nested folders"),
    _reading("read_hidden", "data/.settings", "hidden files"),
    _reading("read_in_hidden_folder", "data/.cache/entry", "hidden files"),
    _reading("read_odd_name", "data/two words/ü (1).txt", "odd names"),
    _reading("read_linked_file", "data/alias.txt", "links inside"),
    _reading("read_in_linked_folder", "data/latest/value.txt", "links inside"),
    _reading("read_outside", "../outside/a/value.txt"),
    _reading("read_linked_outside_file", "data/far.txt", "links outside"),
    _reading("read_by_absolute_link", "data/absolute/value.txt", "links outside"),
    Part("run_tool", "return [subprocess.check_output('data/tool.sh')]", "data/tool.sh", "modes"),
    Part(
        "read_database",
        """
        with closing(sqlite3.connect("tables/plain.db")) as database:
            return database.execute("select x from t").fetchall()
        """,
        needs="database",
    ),
    Part(
        "read_wal_database_left_open",
        """
        OPEN.append(database := sqlite3.connect("tables/wal.db"))
        return database.execute("select x from t").fetchall()
        """,
        needs="WAL database",
    ),
    Part(
        "read_database_with_journal",
        """
        with closing(sqlite3.connect("tables/busy.db")) as database:
            return database.execute("select x from t").fetchall()
        """,
        needs="database with a journal",
    ),
)


def _writing(name, path, needs=None, **traits):
    python = f"write(f{path!r}, f'{name} {{tag}} {{step}}')"
    shell = f'echo "{name} $tag" > "{path.replace("{", "${")}"'
    return Part(name, python, shell, needs, **traits)


def _appending(name, path, needs=None):
    python = f"write(f{path!r}, f'{name} {{tag}} {{step}}', 'a')"
    shell = None if "{" in path else f'echo "{name} $tag" >> "{path}"'  # only to a fixed name
    return Part(name, python, shell, needs, repeats=True, appends=path.replace("{tag}", "*"))


OUTPUTS = (
    _writing("write_own", "out/{tag}.txt"),
    _writing("write_each_step", "out/{tag}-{step}.csv", repeats=True),
    _writing("write_odd_name", "out/run {tag} é.txt"),
    _writing("write_hidden", "out/.{tag}.done"),
    _writing("write_at_top", "result-{tag}.txt"),
    _writing("write_shared", "out/last.txt", repeats=True),
    _appending("append_own", "out/{tag}.trace"),
    _appending("append_shared", "out/all.log"),
    _appending("append_existing", "results/history.log", "earlier results"),
    Part(
        "write_in_new_folder",
        """
        os.makedirs(f"made/{tag}/empty")
        write(f"made/{tag}/value.txt", tag)
        """,
        'mkdir -p "made/$tag/empty"; echo "$tag" > "made/$tag/value.txt"',
    ),
    Part("write_empty", "Path(f'out/{tag}.flag').touch()", 'touch "out/$tag.flag"'),
    Part(
        "write_program",
        "write(f'out/{tag}.sh', tag); os.chmod(f'out/{tag}.sh', 0o700)",
        'echo "$tag" > "out/$tag.sh"; chmod 700 "out/$tag.sh"',
    ),
    Part(
        "write_and_read_back",
        """
        path = Path(f"out/{tag}.sum")
        earlier = path.read_text() if path.exists() else ""
        path.write_text(f"{earlier}{step} ")
        return [earlier]
        """,
        repeats=True,
    ),
    Part(
        "keep_only_newest",
        """
        write(f"out/{tag}-{step}.state", step)
        if step > 1:
            os.remove(f"out/{tag}-{step - 1}.state")
        """,
        'echo 0 > "out/$tag-0.state"; echo 1 > "out/$tag-1.state"; rm "out/$tag-0.state"',
        repeats=True,
    ),
    Part(
        "leave_open",
        "OPEN.append(file := open(f'out/{tag}.open', 'w')); file.write(f'whole {tag}')",
    ),
    Part(
        "leave_gzip_open",
        "OPEN.append(file := gzip.open(f'out/{tag}.open.gz', 'wt')); file.write(f'whole {tag}')"
        # Without this, Python's own shutdown may cut the file off, so the model is wrong by hand.
        "; import atexit; atexit.register(file.close)",
    ),
    Part(
        "create_wal_database",
        """
        with closing(sqlite3.connect(f"out/{tag}.db")) as database, database:
            database.execute("pragma journal_mode=wal")
            database.execute("create table t(x)")
            database.execute("insert into t values (?)", [tag])
        """,
    ),
    Part(
        "link_to_input",
        "os.symlink('../data/input.txt', f'out/{tag}.link')",
        'ln -s ../data/input.txt "out/$tag.link"',
    ),
    Part(
        "link_to_outside",
        "os.symlink('../../outside/b', f'out/{tag}.set')",
        'ln -s ../../outside/b "out/$tag.set"',
    ),
    Part(
        "hard_link",
        "write(f'out/{tag}.one', tag); os.link(f'out/{tag}.one', f'out/{tag}.two')",
        'echo "$tag" > "out/$tag.one"; ln "out/$tag.one" "out/$tag.two"',
    ),
)


def _inserting(name, path, needs):
    python = f"""
        with closing(sqlite3.connect({path!r})) as database, database:
            database.execute("insert into t values (?)", [tag])
            return database.execute("select x from t").fetchall()
        """
    return Part(name, python, needs=needs, changes_input=True)


CHANGES = (
    _writing("overwrite", "results/summary.txt", "earlier results"),
    _writing("overwrite_private", "results/private.txt", "modes"),
    _writing("overwrite_hidden", "results/.state", "hidden files", changes_unsaved=True),
    _writing("overwrite_through_link", "results/current.txt", "links inside"),
    _writing("write_in_linked_folder", "results/today/{tag}.txt", "links inside"),
    Part(
        "overwrite_read_only",
        """
        try:
            write("results/raw.csv", tag)
        except PermissionError:
            return ["refused"]
        """,
        '(echo "$tag" > results/raw.csv) 2>&- || echo refused',
        "modes",
    ),
    Part(
        "rename_over_read_only",
        "write('results/new.tmp', tag); os.replace('results/new.tmp', 'results/final.csv')",
        'echo "$tag" > results/new.tmp; mv -f results/new.tmp results/final.csv',
        "modes",
    ),
    Part(
        "overwrite_with_same_size_and_time",
        """
        was = os.stat("results/fixed.txt")
        write("results/fixed.txt", f"{tag:010}")
        os.utime("results/fixed.txt", ns=(was.st_atime_ns, was.st_mtime_ns))
        """,
        needs="earlier results",
        changes_input=True,
    ),
    Part(
        "count_up",
        """
        count = int(Path("results/count.txt").read_text())
        write("results/count.txt", count + tag)
        return [count]
        """,
        'n=$(cat results/count.txt); echo "$((n + tag))" > results/count.txt; echo "$n"',
        "earlier results",
        repeats=True,
        changes_input=True,
    ),
    _inserting("insert_rows", "tables/rows.db", "database"),
    _inserting("insert_wal_rows", "tables/wal rows.db", "WAL database"),
    Part("touch", "Path('data/input.txt').touch()", "touch data/input.txt"),
    Part("chmod", "os.chmod('data/spare.txt', 0o700)", "chmod 700 data/spare.txt"),
    Part("chmod_folder", "os.chmod('data/empty', 0o700)", "chmod 700 data/empty", "nested folders"),
    Part(
        "rename",
        "os.rename('data/inbox.txt', f'out/{tag}.taken')",
        'mv data/inbox.txt "out/$tag.taken"',
    ),
    Part(
        "rename_folder",
        "os.rename('data/batch', f'batch-{tag}')",
        'mv data/batch "batch-$tag"',
        "nested folders",
    ),
    Part("delete", "os.remove('data/old.txt')", "rm data/old.txt"),
    Part("delete_folder", "shutil.rmtree('data/stale')", "rm -r data/stale", "nested folders"),
    Part(
        "empty_folder_and_write",
        "shutil.rmtree('work'); os.mkdir('work'); write(f'work/{tag}.txt', tag)",
        'rm -r work; mkdir work; echo "$tag" > "work/$tag.txt"',
        "earlier results",
    ),
)


def _relinking(name, link, target, needs):
    python = f"""
        was = Path("{link}/value.txt").read_text()
        os.remove("{link}") if os.path.islink("{link}") else shutil.rmtree("{link}")
        os.symlink("{target}", "{link}")
        return [was, Path("{link}/value.txt").read_text()]
        """
    shell = f"cat {link}/value.txt; rm -rf {link}; ln -s {target} {link}; cat {link}/value.txt"
    return Part(name, python, shell, needs)


LINKS = (
    _relinking("repoint_inside", "data/chosen", "second", "links inside"),
    _relinking("repoint_outside", "set", "../outside/b", "links outside"),
    _relinking("folder_becomes_link", "data/local", "../../outside/b", "nested folders"),
    Part("delete_link", "os.remove('data/unused')", "rm data/unused", "links outside"),
    Part(
        "delete_folder_with_link", "shutil.rmtree('data/view')", "rm -r data/view", "links outside"
    ),
    Part(
        "link_becomes_file",
        "os.remove('data/notes.txt'); write('data/notes.txt', tag)",
        'rm data/notes.txt; echo "$tag" > data/notes.txt',
        "links outside",
    ),
    Part(
        "link_becomes_folder",
        "os.remove('store'); os.mkdir('store'); write('store/value.txt', tag)",
        'rm store; mkdir store; echo "$tag" > store/value.txt',
        "links outside",
    ),
)

LATE_IMPORTS = (
    Part(
        "import_own_module",
        "import visitors; visitors.SEEN.append(tag); return visitors.SEEN",
        needs="own module",
    ),
    Part(
        "import_and_configure_library",
        """
        import calendar
        first = calendar.firstweekday()
        calendar.setfirstweekday(1 + tag % 6)
        return [first]
        """,
    ),
    Part(
        "set_variable_before_import",
        """
        if tag % 3:
            os.environ["PYTHONTZPATH"] = f"/zones/{tag}"
        import zoneinfo
        return [each for each in zoneinfo.TZPATH if each.startswith("/zones")]
        """,
    ),
)

ON_LARGE_FILE = (
    _reading("read_large", "data/large.bin", "large file"),
    _writing("overwrite_large", "data/large.bin", "large file", changes_unsaved=True),
    Part("touch_large", "Path('data/large.bin').touch()", "touch data/large.bin", "large file"),
)
ON_EDITED_FILE = (
    Part("touch_edited", "Path('kernel.c').touch()", "touch kernel.c", "source file"),
    _writing("overwrite_edited", "kernel.c", "source file"),
    _writing("create_edited", "kernel.c"),
    _reading("read_edited", "kernel.c", "source file"),
)
"""What a model does with the file that its user writes meanwhile."""
EDITED = "kernel.c"
MEANWHILE = Part(
    "wait_for_user", "os.system(os.environ.get('MEANWHILE', ':'))", 'sh -c "${MEANWHILE:-:}"'
)
"""Lets another process act for the user, at a moment when the run is surely going."""


def failing(seed):
    """Return a part that makes the run with this seed fail."""
    python = f"if tag == {seed}:\n    raise ValueError('this run fails')"
    return Part("fail", python, f'[ "$tag" != {seed} ]')


GENERATORS = {
    "own_random": "random.Random(seed)",
    "own_default_rng": "numpy.random.default_rng(seed)",
    "own_random_state": "numpy.random.RandomState(seed)",
    "global_random": "random",
    "global_numpy": "numpy.random",
    "mesa_random": "model.random",
    "mesa_rng": "model.rng",
}
"""Expressions for objects with a method `random()`."""
