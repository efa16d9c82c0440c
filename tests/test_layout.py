"""Test modules stand alone. What they share is in `tests/support`."""

import grimp


def test_nothing_imports_a_test_module() -> None:
    graph = grimp.build_graph("tests", cache_dir=None)
    test_modules = [name for name in graph.modules if ".test_" in name]
    assert __name__ in test_modules
    assert [name for name in test_modules if graph.find_modules_that_directly_import(name)] == []
