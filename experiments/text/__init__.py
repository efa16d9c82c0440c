"""The first screen of a sweep as plain text, for pages, reports, papers and the terminal."""
