"""The figures of `paxoscope advise` and of the page "Design"."""
