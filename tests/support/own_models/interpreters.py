"""Environments with other versions of Python and of libraries than quorumlab's."""

import shutil
import subprocess
import sys

import pytest


def python_of(version):
    """Return the interpreter on the PATH that has a version such as "3.11"."""
    python = shutil.which(f"python{version}")
    if not python or subprocess.run([python, "-V"], capture_output=True, check=False).returncode:
        pytest.skip(f"needs python{version} on the PATH")
    return python


def environment_with(folder, *requirements, python=sys.executable):
    """Return the interpreter of a new environment with these packages."""
    subprocess.run([python, "-m", "venv", "--without-pip", folder], check=True)
    pip = [sys.executable, "-m", "pip", "--python", folder / "bin/python"]
    subprocess.run([*pip, "install", "--no-compile", *requirements], check=True)
    return folder / "bin/python"
