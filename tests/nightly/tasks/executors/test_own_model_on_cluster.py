"""A user's model on a node that has other files and libraries than the driver."""

import zipfile

import pytest

from tests.support.commands.program import Program
from tests.support.own_models.without_ledger import SEEDS, notebook
from tests.support.services.ray_cluster import ray_cluster

QUICK = (
    "orchestrator=none",
    "tracking=off",
    "output.plots=false",
    "validation=off",
    "experiment.replicates=2",
)
LIBRARY = {
    "tidetable.py": "HEIGHT = 37\n",
    "tidetable-{}.dist-info/METADATA": "Metadata-Version: 2.1\nName: tidetable\nVersion: {}\n",
    "tidetable-{}.dist-info/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
    "tidetable-{}.dist-info/RECORD": "",
}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Yield a cluster, a folder of the driver, and what its node sees in that place."""
    here, there = tmp_path_factory.mktemp("here"), tmp_path_factory.mktemp("there")
    with ray_cluster() as cluster:
        cluster.add_node(here, there)
        yield cluster, here, there


@pytest.fixture
def project(site, tmp_path):
    cluster, here, there = site
    program = Program(
        here / tmp_path.name / "project", cluster.environment | {"RAY_ADDRESS": cluster.address}
    )
    program.folder.mkdir(parents=True)
    program.on_node = there / tmp_path.name / "project"
    return program


def run(project, value, *overrides):
    code = f"import os\ndef f(seed):\n    {value}\n    open('out.txt', 'w').write('x')\n    return {{'x': x}}\n"
    (project.folder / "model.py").write_text(code)
    return project.run("run", "--model", "model.py:f", "executor=ray_cluster", *QUICK, *overrides)


def values(project, done):
    assert done.returncode == 0, done.stdout + done.stderr
    return [each["metrics"]["x"] for each in project.summary()["runs"]]


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def wheel(folder, version):
    path = folder / f"tidetable-{version}-py3-none-any.whl"
    with zipfile.ZipFile(path, "w") as archive:
        for name, text in LIBRARY.items():
            archive.writestr(name.format(version), text.format(version))
    return path


def install(wheel, site):
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(site)


def test_small_data_travels_whatever_the_node_has(project):
    write(project.folder / "rate.txt", "37")
    write(project.on_node / "rate.txt", "3515")
    assert values(project, run(project, "x = int(open('rate.txt').read())")) == [37, 37]
    assert len(list(project.workspace.rglob("out.txt"))) == 2


@pytest.mark.parametrize(
    ("file", "padding", "path"),
    [
        ("rate.txt", 11 * 2**20, "'rate.txt'"),
        ("../rate.txt", 0, "'../rate.txt'"),
        ("../rate.txt", 0, "'txt.etar/..'[::-1]"),
    ],
    ids=["large", "outside", "computed"],
)
def test_data_that_stays_is_checked_where_it_lies(project, file, padding, path):
    write(project.folder / file, "37" + " " * padding)
    write(project.on_node / file, "3515" + " " * padding)
    refused = run(project, f"x = int(open({path}).read())")
    print(refused.stderr)
    assert refused.returncode != 0
    assert "rate.txt" in refused.stdout + refused.stderr
    assert project.query("SELECT count(*) FROM summary") == [(0,)]
    write(project.on_node / file, "37" + " " * padding)
    assert values(project, run(project, f"x = int(open({path}).read())")) == [37, 37]


@pytest.mark.timeout(1_200)  # Ray copies the whole environment for each of four attempts
def test_missing_library_is_named_or_installed_in_the_drivers_version(project, tmp_path):
    packages = project.folder.parent / "site-packages"
    install(wheel(tmp_path, "1.0"), packages)
    wheel(tmp_path, "2.0")
    project.environment["PYTHONPATH"] = str(packages)
    code = "from tidetable import HEIGHT as x"
    write(
        project.folder / "requirements.txt",
        f"--no-index\n--find-links {tmp_path}\ntidetable # tides\n",
    )
    refused = run(project, code)
    print(refused.stderr)
    assert refused.returncode == 3
    assert "tidetable 1.0 -> none" in refused.stderr
    refused = run(project, code, "requirements=[requirements.txt,absent]")
    print(refused.stderr)
    assert "No matching distribution found for absent" in refused.stderr
    assert values(project, run(project, code, "requirements=requirements.txt")) == [37, 37]


def test_request_that_no_node_can_serve_is_refused(project):
    refused = run(project, "x = 1", "resources.cpus=4")
    print(refused.stderr)
    assert refused.returncode == 3
    assert "a run needs 4 CPUs" in refused.stderr
    assert values(project, run(project, "x = 1", "resources.memory_mb=100")) == [1, 1]


SCRIPT = "BEDS = 2\nSEED = 1\nprint('x:', 10 * BEDS)\nprint('got:', SEED)\n"
READER = "import json\nc = json.load(open('c.json'))\nprint('x:', 10 * c['beds'])\nprint('got:', c['seed'])\n"
WITHOUT_ARGUMENTS = {
    "script": ({"sim.py": SCRIPT}, "sim.py", "parameters.BEDS=1,3"),
    "notebook": ({"sim.ipynb": notebook(SCRIPT)}, "sim.ipynb", "parameters.BEDS=1,3"),
    "parameter_file": (
        {"sim.py": READER, "c.json": '{"beds": 2, "seed": 1}'},
        "python sim.py",
        "parameter_file=c.json",
        "parameters.beds=1,3",
    ),
    "template": (
        {"sim.sh": "echo x: {{beds}}0\necho got: {{seed}}\n"},
        "sh sim.sh",
        "templates=[sim.sh]",
        "parameters.beds=1,3",
    ),
}


@pytest.mark.parametrize("name", WITHOUT_ARGUMENTS)
def test_model_without_arguments_gets_its_edited_files_on_the_node(project, name):
    files, *arguments = WITHOUT_ARGUMENTS[name]
    for file, text in files.items():
        write(project.folder / file, text)
    done = project.run("run", "-m", "--model", *arguments, "executor=ray_cluster", *QUICK)
    assert values(project, done) == [10, 10, 30, 30]
    assert [each["metrics"]["got"] for each in project.summary()["runs"]] == [*SEEDS, *SEEDS]
    assert {file: (project.folder / file).read_text() for file in files} == files
    assert not any((project.on_node / file).exists() for file in files)
