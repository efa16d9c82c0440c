"""The error raised when a run's cluster fails."""


class ClusterError(Exception):
    """The cluster could not be started, or did not survive. The message is one line."""
