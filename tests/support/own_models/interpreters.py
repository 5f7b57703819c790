"""Environments with other versions of Python and of libraries than quorumlab's."""

import shutil
import subprocess
import sys

import pytest


def python_from(minor):
    """Return an interpreter of at least Python 3.`minor`: this one, or one on the PATH."""
    if sys.version_info >= (3, minor):
        return sys.executable
    for python in filter(None, (shutil.which(f"python3.{n}") for n in range(minor, minor + 3))):
        if not subprocess.run([python, "-V"], capture_output=True, check=False).returncode:
            return python
    return pytest.skip(f"needs python3.{minor} on the PATH")


def environment_with(folder, *requirements, minor=11):
    """Return the interpreter of a new environment with these packages."""
    subprocess.run([python_from(minor), "-m", "venv", folder], check=True)
    subprocess.run([folder / "bin/pip", "install", "--no-compile", *requirements], check=True)
    return folder / "bin/python"
