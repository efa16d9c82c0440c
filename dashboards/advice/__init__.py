"""The figures and the report of `paxoscope advise`."""
