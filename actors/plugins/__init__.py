"""What users bring: their protocols and services, their spelling, and their old imports."""
