"""`pyproject.toml` declares every package that the code imports, even if another one brings it."""

import sys
import tomllib
from collections.abc import Iterable
from importlib import metadata

import grimp
import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from tests.docs.pages import ROOT

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
PRODUCT = ("actors", "dashboards", "experiments", "paxoscope")
OWN = {*PRODUCT, "docs", "tests"}

ONLY_IN_NOTEBOOKS = ["ipython"]
"""The product imports these only after it has detected a notebook."""


def undeclared(packages: Iterable[str], requirements: Iterable[str]) -> dict[str, list[str]]:
    """Return the modules that no requirement provides, each with those that import it."""
    graph = grimp.build_graph(*packages, include_external_packages=True, cache_dir=None)
    declared = {canonicalize_name(Requirement(line).name) for line in requirements}
    provided = {
        module
        for module, distributions in metadata.packages_distributions().items()
        if declared.intersection(map(canonicalize_name, distributions))
    }
    imported = {module.partition(".")[0] for module in graph.modules}
    return {
        module: sorted(graph.find_modules_that_directly_import(module))
        for module in imported - provided - OWN - sys.stdlib_module_names
    }


@pytest.mark.system
def test_the_product_imports_only_its_dependencies() -> None:
    assert undeclared(PRODUCT, PROJECT["dependencies"] + ONLY_IN_NOTEBOOKS) == {}


@pytest.mark.long
def test_the_tests_and_the_manual_import_only_what_developers_install() -> None:
    requirements = PROJECT["dependencies"] + PROJECT["optional-dependencies"]["dev"]
    assert undeclared(["docs", "tests"], requirements) == {}
