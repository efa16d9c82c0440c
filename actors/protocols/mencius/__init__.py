"""Mencius: the hosts take turns in one log, so that none of them leads."""
