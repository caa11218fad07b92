"""The configuration: its sources, models and error messages."""
