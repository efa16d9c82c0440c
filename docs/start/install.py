"""Installs the checkout into the environment of this Python: `python docs/start/install.py .[dev]`.

uv is several times as fast as pip, but does not read its configuration. So this asks pip for its
effective options, and translates them. pip itself installs if it gives no answer, if it has an
option that uv is not told, or if uv fails.
"""

import json
import os
import subprocess
import sys
from collections.abc import Mapping
from typing import Any

CONSTRAINTS = "constraints.txt"

_PIP = (sys.executable, "-m", "pip", "--disable-pip-version-check")

_PRINT_OPTIONS = """
import copy, json
from pip._internal.commands import create_command

command = create_command("install")
defaults = copy.deepcopy(command.parser.defaults)
options = vars(command.parse_args([])[0])
changed = {key: value for key, value in options.items() if value != defaults[key]}
print(json.dumps({**changed, "index_url": options["index_url"]}, default=str))
"""
"""No public command applies pip's precedence rules, so this runs pip's own option parser."""

_VARIABLES = {
    "index_url": ("UV_DEFAULT_INDEX", " "),
    "extra_index_urls": ("UV_INDEX", " "),
    "find_links": ("UV_FIND_LINKS", ","),
    "constraints": ("UV_CONSTRAINT", " "),
    "trusted_hosts": ("UV_INSECURE_HOST", " "),
    "cert": ("SSL_CERT_FILE", " "),
    "proxy": ("ALL_PROXY", " "),
}
"""For each option of pip: the variable that tells uv the same, and what separates its values."""

_WITHOUT_EFFECT = (
    "cache_dir", "disable_pip_version_check", "override_externally_managed", "progress_bar",
    "quiet", "require_venv", "retries", "root_user_action", "timeout",
)  # fmt: skip
"""Options of pip that do not change what is installed, or from where."""

_UV_SOURCES = ("UV_CONFIG_FILE", "UV_EXTRA_INDEX_URL", "UV_FIND_LINKS", "UV_INDEX", "UV_INDEX_URL")
"""If uv inherited these variables, it could use indexes that pip does not."""


def main(requirement: str) -> int:
    """Install a requirement, such as ".", so that it can be edited. Return the exit code."""
    options = pip_options()
    variables = None if options is None else for_uv(options)
    if variables is not None and _install_with_uv(requirement, variables):
        return 0
    print("Installing with pip, which takes a few minutes.", flush=True)
    return _pip_install("--no-compile", "--editable", requirement)


def pip_options() -> dict[str, Any] | None:
    """Return the index and the non-default options of `pip install`; None if pip does not say."""
    command = [sys.executable, "-c", _PRINT_OPTIONS]
    try:
        return dict(json.loads(subprocess.check_output(command, stderr=subprocess.DEVNULL)))  # noqa: S603 - fixed.
    except subprocess.CalledProcessError, ValueError:
        return None


def for_uv(options: Mapping[str, Any]) -> dict[str, str] | None:
    """Return the variables with which uv follows these options of pip; None if it cannot."""
    if not options.keys() <= {*_VARIABLES, *_WITHOUT_EFFECT}:
        return None
    constraints = [CONSTRAINTS, *options.get("constraints", ())]
    # As pip does: take the best version of all indexes, and ignore uv.toml.
    variables = {"UV_INDEX_STRATEGY": "unsafe-best-match", "UV_NO_CONFIG": "1"}
    for key, value in {**options, "constraints": constraints}.items():
        if key in _VARIABLES:
            name, separator = _VARIABLES[key]
            variables[name] = value if isinstance(value, str) else separator.join(value)
    return variables


def _install_with_uv(requirement: str, variables: Mapping[str, str]) -> bool:
    if _pip_install("uv"):
        return False
    uv = sys.executable, "-m", "uv", "pip", "install", "--quiet", "--python", sys.executable
    command = [*uv, "--editable", requirement]
    inherited = {name: value for name, value in os.environ.items() if name not in _UV_SOURCES}
    return not subprocess.call(command, env={**inherited, **variables})  # noqa: S603 - from make.


def _pip_install(*arguments: str) -> int:
    return subprocess.call([*_PIP, "install", "--quiet", "-c", CONSTRAINTS, *arguments])  # noqa: S603 - from make.


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
