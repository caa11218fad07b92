"""One module for the host and for each built-in plugin. The package above says what a part must have."""
