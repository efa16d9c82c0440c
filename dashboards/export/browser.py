"""Finds a Chrome or a Chromium that can start."""

import os
import re
import shutil
import subprocess

from choreographer.browsers.chromium import Chromium

from experiments.errors import InputError, brief

START_TIMEOUT_S = 60.0


def find_browser() -> str:
    """Return the path of the first browser that works. Raise InputError, which says why none does.

    If `BROWSER_PATH` is set, no other browser is tried. A downloaded browser comes before the
    system's, because Ubuntu installs Chromium as a snap, which Kaleido may fail to drive.
    """
    candidates = [named := os.getenv("BROWSER_PATH")]
    if not named:
        candidates = [Chromium.find_browser(skip_local=skip) for skip in (False, True)]
        candidates.append(shutil.which("chromium-headless-shell"))
    problems = []
    for path in dict.fromkeys(path for path in candidates if path and os.path.isfile(path)):
        if not (problem := _why_it_cannot_start(path)):
            return str(path)
        problems.append(f"{path} {problem}")
    problems.append(f"{named} is not a file" if named else "none was found")
    raise InputError(
        f"drawing an image needs Chrome or Chromium, and {problems[0]}; "
        "install chromium, run kaleido_get_chrome, or set BROWSER_PATH to one"
    )


def _why_it_cannot_start(path: str) -> str:
    """Return a reason such as "lacks the library libnss3.so", or "" if a browser starts."""
    try:
        ended = subprocess.run(  # noqa: S603 - the user's browser.
            [path, "--version"], capture_output=True, timeout=START_TIMEOUT_S, check=False
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return f"does not start ({error})"
    if ended.returncode == 0:
        return ""
    output = ended.stderr.decode(errors="replace").strip()
    if library := re.search(r"shared libraries: ([^:\s]+)", output):
        return f"lacks the library {library[1]}"
    return f"does not start ({brief(output.splitlines()[-1]) if output else 'it gives no reason'})"
