"""The codecs for providers that speak the client's own API, or nearly so.

A `Codec` writes the request and reads the answer, and keeps members that it does not know. `table` selects the codec
for each endpoint and dialect. Conversion between different chat APIs belongs to `translation`.
"""
