"""Compares the times that `paxoscope run` announces with the time that it takes. Run it by hand.

    python -m tests.benchmarks.time_estimate SUITE [OPTIONS OF paxoscope run]

It reads the piped output. For several shares of the whole time, it prints the total that the latest
announcement implied, as a multiple of the true one.
"""

import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence

SHARES = (0.0, 0.1, 0.25, 0.5, 0.75)

_ANNOUNCED = re.compile(r"about (?:(\d+) h ?)?(?:(\d+) min ?)?(?:(\d+) s)?")


def main() -> None:
    """Run a suite, and print how accurate its announcements were."""
    totals_s, took_s = announcements(sys.argv[1:])
    print(f"it took {took_s:.0f} s, with {len(totals_s)} announcements")
    for share in SHARES:
        latest_s = max(at_s for at_s in totals_s if at_s <= share * took_s)
        print(f"after {share:4.0%}: announced {totals_s[latest_s] / took_s:.2f} times the total")


def announcements(arguments: Sequence[str]) -> tuple[dict[float, float], float]:
    """Return each announced total by the time since the first, and the time that the runs took."""
    totals_s: dict[float, float] = {}
    began_s, took_s = None, 0.0
    with tempfile.TemporaryDirectory() as out:
        command = [sys.executable, "-um", "experiments", "run", *arguments, f"--out={out}"]
        command.append("--no-report")
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as run:
            for line in run.stdout or ():
                now_s = time.monotonic()
                if (found := _ANNOUNCED.search(line)) and any(found.groups()):
                    began_s = began_s or now_s
                    hours, minutes, seconds = (int(each or 0) for each in found.groups())
                    left_s = 3600 * hours + 60 * minutes + seconds
                    totals_s[now_s - began_s] = now_s - began_s + left_s
                elif line.startswith("[") and began_s:  # A run has ended.
                    took_s = now_s - began_s
    return totals_s, took_s


if __name__ == "__main__":
    main()
