"""Choose how a parameter file is edited, by its suffix."""

from __future__ import annotations

import io
import tokenize
from collections.abc import Callable
from pathlib import PurePath

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_process.calling.constants import find_constants
from quorumlab.sim_core.model_process.protocol import Unusable
from quorumlab.sim_core.text.decoding import NotUtf8
from quorumlab.sim_core.user_models.edits.document import Document, unreadable
from quorumlab.sim_core.user_models.edits.ini_file import IniFile
from quorumlab.sim_core.user_models.edits.json_file import JsonFile
from quorumlab.sim_core.user_models.edits.python_source import PythonSource
from quorumlab.sim_core.user_models.edits.toml_file import TomlFile
from quorumlab.sim_core.user_models.edits.yaml_file import YamlFile


def _python_file(name: str, content: bytes) -> Document:
    try:
        encoding, _ = tokenize.detect_encoding(io.BytesIO(content).readline)
        source = content.decode(encoding)
        return PythonSource(name, source, find_constants(source, name), encoding)
    except SyntaxError, UnicodeDecodeError:
        raise ConfigurationError(f"{name} has an unknown encoding. Save it as UTF-8") from None
    except Unusable as error:
        raise ConfigurationError(str(error)) from None


FORMATS: dict[str, Callable[[str, bytes], Document]] = {
    ".json": JsonFile,
    ".yaml": YamlFile,
    ".yml": YamlFile,
    ".toml": TomlFile,
    ".ini": IniFile,
    ".cfg": IniFile,
    ".conf": IniFile,
    ".properties": IniFile,
    ".py": _python_file,
}


def parameter_file(name: str, content: bytes) -> Document:
    """Read a file with parameters.

    Raises:
        ConfigurationError: the suffix is unknown, or the content does not fit it.
    """
    read = FORMATS.get(PurePath(name).suffix.lower())
    if not read:
        raise ConfigurationError(
            f"{name}: a parameter file must end in one of {', '.join(FORMATS)}. For any other "
            f"text file, write {{{{NAME}}}} where a value goes, and set templates=[{name}]"
        )
    try:
        return read(name, content)
    except NotUtf8 as error:
        raise ConfigurationError(f"{name}: {error}") from None
    except RecursionError:
        raise unreadable(name, "its values are nested too deeply") from None
