"""Installs the checkout into the environment of this Python: `python docs/start/install.py .[dev]`.

uv is several times as fast as pip, but does not read its configuration. So this translates it. pip
itself installs if its configuration has anything that uv is not told, or if uv fails.
"""

import ast
import os
import subprocess
import sys
from collections.abc import Mapping

CONSTRAINTS = "constraints.txt"

_PIP = (sys.executable, "-m", "pip", "--disable-pip-version-check")

_VARIABLES = {
    "index-url": ("UV_DEFAULT_INDEX", " "),
    "extra-index-url": ("UV_INDEX", " "),
    "find-links": ("UV_FIND_LINKS", ","),
    "constraint": ("UV_CONSTRAINT", " "),
    "trusted-host": ("UV_INSECURE_HOST", " "),
    "cert": ("SSL_CERT_FILE", " "),
    "proxy": ("ALL_PROXY", " "),
}
"""For each setting of pip: the variable that tells uv the same, and what separates its values."""

_WITHOUT_EFFECT = (
    "break-system-packages", "cache-dir", "default-timeout", "disable-pip-version-check",
    "no-cache-dir", "progress-bar", "quiet", "require-virtualenv", "retries", "root-user-action",
    "timeout",
)  # fmt: skip
"""Settings of pip that do not change what is installed, or from where."""

_SECTIONS = ("global", "install", ":env:")
"""Where pip takes the settings of an installation from. Later ones take precedence."""


def main(requirement: str) -> int:
    """Install a requirement, such as ".", so that it can be edited. Return the exit code."""
    audible = {**os.environ, "PIP_QUIET": "0"}  # A quiet pip would list no settings.
    listed = subprocess.run(  # noqa: S603 - fixed.
        [*_PIP, "config", "list"], env=audible, capture_output=True, text=True, check=False
    )
    variables = for_uv(pip_settings(listed.stdout)) if listed.returncode == 0 else None
    if variables is not None and _install_with_uv(requirement, variables):
        return 0
    print("Installing with pip, which takes a few minutes.", flush=True)
    return _pip_install("--no-compile", "--editable", requirement)


def pip_settings(listing: str) -> dict[str, str]:
    """Return the settings that apply to an installation, from the output of `pip config list`."""
    values = dict(line.split("=", 1) for line in listing.splitlines() if "=" in line)
    return {
        key.removeprefix(f"{section}."): str(ast.literal_eval(value))
        for section in _SECTIONS
        for key, value in values.items()
        if key.startswith(f"{section}.")
    }


def for_uv(settings: Mapping[str, str]) -> dict[str, str] | None:
    """Return the variables with which uv follows these settings of pip; None if it cannot."""
    if not settings.keys() <= {*_VARIABLES, *_WITHOUT_EFFECT}:
        return None
    constraints = f"{CONSTRAINTS} {settings.get('constraint', '')}"
    variables = {"UV_INDEX_STRATEGY": "unsafe-best-match"}  # As pip does: the best of all indexes.
    for key, value in {**settings, "constraint": constraints}.items():
        if key in _VARIABLES:
            name, separator = _VARIABLES[key]
            variables[name] = value if key == "cert" else separator.join(value.split())
    return variables


def _install_with_uv(requirement: str, variables: Mapping[str, str]) -> bool:
    if _pip_install("uv"):
        return False
    uv = sys.executable, "-m", "uv", "pip", "install", "--quiet", "--python", sys.executable
    command = [*uv, "--editable", requirement]
    return not subprocess.call(command, env={**os.environ, **variables})  # noqa: S603 - from make.


def _pip_install(*arguments: str) -> int:
    return subprocess.call([*_PIP, "install", "--quiet", "-c", CONSTRAINTS, *arguments])  # noqa: S603 - from make.


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
