"""Writes all pages of the reference, the table of bottlenecks, and the types of settings."""

from docs.generator import results, setting_columns
from docs.generator.pages import FOLDER, pages

for name, text in pages().items():
    (FOLDER / name).write_text(text, encoding="utf-8")
setting_columns.PATH.write_text(setting_columns.source(), encoding="utf-8")
results.BOTTLENECKS_PATH.write_text(results.bottlenecks_page(), encoding="utf-8")
