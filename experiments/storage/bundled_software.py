"""The software in a bundle: Paxoscope's source, and the versions of the packages that it needs."""

from importlib import metadata
from pathlib import Path
from tempfile import TemporaryDirectory

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from experiments.storage import environment


def source_files() -> dict[str, bytes]:
    """Return the source by path, and in requirements.txt the packages that it needs."""
    with TemporaryDirectory() as copy:
        environment.copy_code(Path(copy))
        paths = filter(Path.is_file, Path(copy).rglob("*"))
        code = {path.relative_to(copy).as_posix(): path.read_bytes() for path in paths}
    requirements = "".join(f"{package}\n" for package in environment.requirements())
    return {**code, "requirements.txt": requirements.encode()}


def needed_versions() -> dict[str, str]:
    """Return the version of each installed package that Paxoscope needs, directly or not."""
    installed = environment.installed_versions()
    seen: set[tuple[str, str]] = set()
    pending = environment.requirements()
    while pending:
        requirement = pending.pop()
        name = canonicalize_name(requirement.name)
        for extra in ("", *requirement.extras):
            if name in installed and (name, extra) not in seen:
                seen.add((name, extra))
                pending += _requirements_of(name, extra)
    return {name: installed[name] for name, _ in sorted(seen)}


def _requirements_of(package: str, extra: str) -> list[Requirement]:
    declared = map(Requirement, metadata.requires(package) or ())
    return [each for each in declared if not each.marker or each.marker.evaluate({"extra": extra})]
