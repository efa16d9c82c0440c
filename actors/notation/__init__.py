"""How people write numbers, names and lists: parsing and formatting."""
