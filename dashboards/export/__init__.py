"""Exports results for papers: print figures, captions and LaTeX tables."""
