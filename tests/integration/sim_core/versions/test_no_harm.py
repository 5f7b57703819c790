"""Models that are harmless by hand are harmless in quorumlab."""

from pathlib import Path

from tests.projects import results, write

TWO = "experiment.replicates=2"


def contents(folder):
    files = (path for path in Path(folder).rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


def test_data_behind_a_link_that_the_model_points_elsewhere_stays():
    write({"../sets/a/in.txt": "1", "../sets/a/raw/day1.csv": "a", "../sets/b/in.txt": "2"})
    write({"../sets/b/notes.txt": "precious", "../sets/b/raw/day1.csv": "precious"})
    write({"job.sh": 'rm -rf data; ln -s "../sets/$1" data; echo "result: $(cat data/in.txt)"'})
    Path("data").symlink_to("../sets/a")
    before = contents("../sets")
    assert results("sh job.sh {set}", "parameters.set=b", TWO) == ([2, 2], 0)
    assert contents("../sets") == before
    assert Path("data").readlink() == Path("../sets/a")
