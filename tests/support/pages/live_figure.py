"""Reads the figure of the current run in a browser."""

import time
from typing import Any

from playwright.sync_api import Page

TIMEOUT_S = 120.0


def evaluate_on_figure(page: Page, expression: str) -> Any:
    """Return the value of a JavaScript expression, in which `it` is the figure.

    The first value of each line is empty.
    """
    figure = "document.querySelector('#current-run .js-plotly-plot')"
    return page.evaluate(f"(it => {expression})({figure} ?? {{}})")


def wait_until(page: Page, expression: str) -> None:
    """Wait until an expression on the figure holds."""
    # Playwright's own function would call `eval` in the page, which its policy forbids.
    until_s = time.monotonic() + TIMEOUT_S
    while not evaluate_on_figure(page, expression):
        assert time.monotonic() < until_s, expression
        page.wait_for_timeout(20)
