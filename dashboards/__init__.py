"""Figures and reports of results, and a web application that shows them."""
