"""The figures and the reports of reproductions, calibrations and the validation."""
