"""The form for a sweep, without its widgets: from what a user has entered to a checked suite."""
