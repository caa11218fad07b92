"""The rules of TLS, for every connection of the host, its commands and its plugins.

`contexts.tls_context` builds all contexts, and `https` chooses the authorities of an HTTP client.
`failures` puts a failed handshake into words, and logs it once.
`renewal` loads certificates again when their files change. `tests/tls/test_one_place.py` finds any other context.
"""
