"""What the generators use to read the code and to write Markdown. Nothing here returns a page."""
