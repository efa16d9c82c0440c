"""The Ray cluster to which the dashboard submits jobs, and whose jobs it follows."""
