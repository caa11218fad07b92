"""Reads a Content-Type as ASGI and the host's transport give it, in bytes."""

from host.api import media_type


def media_type_of(content_type: bytes) -> str:
    """In lower case and without parameters."""
    return media_type(content_type.decode("latin-1"))


def is_event_stream(content_type: bytes) -> bool:
    return media_type_of(content_type) == "text/event-stream"
