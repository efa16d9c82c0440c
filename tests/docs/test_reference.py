"""The committed reference matches the declarations in the code."""

from docs.generator import results, setting_columns
from docs.generator.pages import FOLDER, pages

BY_HAND = {"cluster.md", "platforms.md", "public.md", "sweeps.md", "table.md"}


def test_the_reference_is_up_to_date() -> None:
    committed = {page.name: page.read_text(encoding="utf-8") for page in FOLDER.iterdir()}
    written = pages()
    stale = [name for name in committed | written if committed.get(name) != written.get(name)]
    assert set(stale) == BY_HAND, "run `make reference`"


def test_the_table_of_bottlenecks_is_up_to_date() -> None:
    assert results.BOTTLENECKS_PATH.read_text() == results.bottlenecks_page(), (
        "run `make reference`"
    )


def test_the_types_of_the_columns_of_settings_are_up_to_date() -> None:
    assert setting_columns.PATH.read_text() == setting_columns.source(), "run `make reference`"
