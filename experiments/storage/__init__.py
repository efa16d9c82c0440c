"""Writes and reads result folders, their files, and archives of them."""
