"""The playground as a static site: Python runs in the browser, in place of a server."""
