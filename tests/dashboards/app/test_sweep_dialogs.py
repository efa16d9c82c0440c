"""Two tabs edit the title and the note of one sweep."""

import shutil
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from experiments.storage.notes import Notes, read_notes, update_notes
from tests.dashboards.app.browsing import open_site


@pytest.mark.long
def test_a_stale_dialog_keeps_both_texts_until_it_is_saved_again(
    browser: Browser, root: Path, tmp_path: Path
) -> None:
    folder = shutil.copytree(root / "before", tmp_path / "results" / "lan")
    with open_site(browser, folder.parent) as site:
        page = site.open("/sweeps")
        page.get_by_label("Edit title and note: lan").click()
        update_notes(folder, title="Their title", note="<b>Their</b> note")
        note = page.get_by_role("textbox", name="Note", exact=True)
        note.fill("My note")
        page.get_by_role("button", name="Save").click()
        expect(page.locator("dialog [readonly]")).to_have_value("<b>Their</b> note")
        expect(note).to_have_value("My note")
        assert read_notes(folder).note == "<b>Their</b> note"
        page.screenshot(path=tmp_path / "conflict.png")
        site.errors[:] = [error for error in site.errors if "409" not in error]

        page.get_by_role("button", name="Save").click()
        expect(note).to_be_hidden()
    assert read_notes(folder) == Notes("Their title", "My note")
