"""The files that show each plugin's current schema: their generator, and the test that they are current."""
