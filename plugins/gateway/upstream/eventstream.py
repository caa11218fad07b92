"""Reads Amazon's event streams with botocore. Import this module only where botocore is installed."""

import struct
from collections.abc import Iterator

from botocore.eventstream import EventStreamBuffer, EventStreamMessage, ParserError
from pydantic_core import to_json

from plugins.gateway.core.dialects.bedrock_errors import EXCEPTION
from plugins.gateway.core.reading import Malformed
from plugins.gateway.core.sse import Event, EventTooLarge


class EventStreamDecoder:
    """Feed it bytes, get events: what `:event-type` says, or `EXCEPTION` and the exception's name, with the payload."""

    def __init__(self, message_bytes_max: int) -> None:
        self._message_bytes_max = message_bytes_max
        self._messages = EventStreamBuffer()
        self._unread_bytes = 0

    def feed(self, data: bytes) -> Iterator[Event]:
        """The events that `data` completes. Those before a broken message arrive before the error.

        Raises:
            EventTooLarge: a message exceeds the limit.
            Malformed: a checksum, a length or a header is wrong. The decoder is of no more use.
        """
        self._messages.add_data(data)
        self._unread_bytes += len(data)
        try:
            for message in self._messages:
                self._check_size(message.prelude.total_length)
                self._unread_bytes -= message.prelude.total_length
                yield _event_of(message)
        # botocore raises the last three for a header that is cut or of an unknown type.
        except ParserError, struct.error, KeyError, UnicodeDecodeError:
            raise Malformed("a message has a wrong checksum, length or header") from None
        self._check_size(self._unread_bytes)

    def end(self) -> list[Event]:
        """End the stream, returning no events. Raises `Malformed` if it ends mid-message."""
        if self._unread_bytes:
            raise Malformed("its stream ended in the middle of a message")
        return []

    def _check_size(self, message_bytes: int) -> None:
        if message_bytes > self._message_bytes_max:
            raise EventTooLarge(f"a message of more than {self._message_bytes_max} bytes")


def _event_of(message: EventStreamMessage) -> Event:
    headers = message.headers
    match headers.get(":message-type"):
        case "event":
            return str(headers.get(":event-type", "")), message.payload
        case "exception":
            return f"{EXCEPTION}{headers.get(':exception-type', '')}", message.payload
        case "error":
            # The service has no model of this error, so its words are in the headers.
            said = {"message": str(headers.get(":error-message", ""))}
            return f"{EXCEPTION}{headers.get(':error-code', '')}", to_json(said)
    raise Malformed("a message of no known type")
