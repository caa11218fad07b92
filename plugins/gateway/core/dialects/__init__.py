"""Codecs for the providers' APIs. `table` selects the codec for each endpoint and dialect."""
