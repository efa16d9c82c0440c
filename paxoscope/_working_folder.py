"""Keeps `python -m paxoscope` from importing files of the working folder, such as `typing.py`.

That folder may hold someone else's results. Python searches it first, and runs `__init__` before
`__main__`. Importing this module removes it from the search path, unless Paxoscope itself is there.
"""

import os
import sys

_ROOT = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))

# While Python looks for the module of `-m`, that option stands in for the module's name.
_is_main = sys.argv[:1] == ["-m"] and sys.orig_argv[-len(sys.argv)] in ("paxoscope", "-mpaxoscope")
if _is_main and not sys.flags.safe_path and os.path.realpath(sys.path[0]) != _ROOT:
    del sys.path[0]
