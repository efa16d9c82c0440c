"""The look that all figures and pages share: theme, labels and style sheets."""
