"""The look that all figures and pages share: theme, markup and labels."""
