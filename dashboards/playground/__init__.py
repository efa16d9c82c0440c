"""The playground: its lessons, its scripts, and its forms as a file and as a web site."""
