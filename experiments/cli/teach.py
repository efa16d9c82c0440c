"""`paxoscope playground` and `site`: serve the playground, or write it as a web site."""

from collections.abc import Sequence
from pathlib import Path

from dashboards.app import server
from dashboards.playground.site import build
from experiments.checking.case_options import check_protocols
from experiments.terminal import visible


def playground(protocols: Sequence[str], port: int) -> None:
    """Serve the playground with these protocols, or with its first lesson."""
    check_protocols(protocols)
    query = f"?lesson=4&protocols={','.join(protocols)}" if protocols else ""
    server.serve(Path("results"), "127.0.0.1", port, page=f"playground{query}")


def site(folder: Path, results: Sequence[Path], *, offline: bool) -> None:
    """Write the site, and print how to serve it."""
    size = build.write(folder, results=results, offline=offline)
    print(visible(f"site: {folder / 'index.html'}, {size / 1e6:.1f} MB in all"))
    print(visible(f"to try it: python3 -m http.server --bind 127.0.0.1 --directory {folder}"))
