"""Figures and reports of results, and a web application that shows them."""

from experiments import old_imports as old_imports
