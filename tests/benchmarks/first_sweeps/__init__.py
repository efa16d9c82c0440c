"""Ten ordinary suites with defaults, and what they cost."""
