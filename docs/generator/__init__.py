"""Writes the pages of docs/reference from the declarations in the code: `make reference`."""
