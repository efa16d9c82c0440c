"""Gives each rerun of a test its own timeout.

pytest-timeout starts one timer for all attempts and stops it at the first failure, so a rerun could
hang forever.
"""

import pytest
from pytest_timeout import Settings

_SETTINGS = pytest.StashKey[Settings]()


def pytest_timeout_set_timer(item: pytest.Item, settings: Settings) -> None:
    """Record the timeout of a test. pytest-timeout then starts the timer."""
    item.stash[_SETTINGS] = settings


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Restart the timer before a rerun."""
    if getattr(item, "execution_count", 1) > 1 and _SETTINGS in item.stash:
        item.ihook.pytest_timeout_cancel_timer(item=item)
        item.ihook.pytest_timeout_set_timer(item=item, settings=item.stash[_SETTINGS])
