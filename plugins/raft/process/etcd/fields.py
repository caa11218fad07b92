"""Reads JSON as protobuf's JSON mapping defines it, in the dialect that etcd's gateway accepts.

A reader takes a JSON value and returns what it stands for, or raises ValueError with what it expected. Readers also
take the values of a protobuf message, so both encodings get the same checks.
"""

import json
import re
from binascii import a2b_base64
from collections.abc import Callable, Mapping
from typing import Any, Final

import orjson
from google.protobuf.descriptor import FieldDescriptor as Field

from plugins.raft.process.etcd.errors import INVALID_ARGUMENT, EtcdError
from plugins.raft.process.etcd.schema import CLASSES

MESSAGES_MAX: Final = 10_000
"""Requests in the body of one watch or keep-alive."""
QUOTED_CHARACTERS_MAX: Final = 60

_INTEGER: Final = re.compile(r"\s*-?(0|[1-9][0-9]{0,18})\s*", re.ASCII)
_SPACE: Final = re.compile(r"\s*", re.ASCII)
_DECODER: Final = json.JSONDecoder()

Reader = Callable[[Any], Any]


class Message:
    """The fields of one kind of message, by their names in etcd's protobuf file. camelCase is accepted too."""

    def __init__(self, name: str, readers: Mapping[str, Reader]) -> None:
        self._name = name
        self._fields = {
            spelling: (field, reader) for field, reader in readers.items() for spelling in (field, _camel_case(field))
        }

    def read(self, document: Any) -> dict[str, Any]:
        """The fields that are set and not null. Raises EtcdError, which names the field that is wrong or unknown."""
        if type(document) is not dict:
            if document is None:
                return {}
            raise EtcdError(INVALID_ARGUMENT, f"{self._name} must be a JSON object")
        found = {}
        for spelling, value in document.items():
            known = self._fields.get(spelling)
            if known is None:
                name = spelling[:QUOTED_CHARACTERS_MAX]
                raise EtcdError(INVALID_ARGUMENT, f'field "{name}" of {self._name} is not supported')
            if value is not None:
                if known[0] in found and value != document[_other_spelling(known[0], spelling)]:
                    raise EtcdError(INVALID_ARGUMENT, f'field "{known[0]}" of {self._name} has two different values')
                try:
                    found[known[0]] = known[1](value)
                except ValueError as error:
                    raise EtcdError(INVALID_ARGUMENT, f'field "{spelling}" of {self._name} must be {error}') from None
        return found

    def read_one_of(self, document: Any) -> Any:
        """The only field that is set, or None. Raises like `read`."""
        found = self.read(document)
        if len(found) > 1:
            raise EtcdError(INVALID_ARGUMENT, f"{self._name} takes only one of {', '.join(found)}")
        return next(iter(found.values()), None)


def parse(body: bytes) -> Any:
    """The JSON value of a body; None for an empty one. Raises EtcdError."""
    try:
        return orjson.loads(body)
    except orjson.JSONDecodeError as error:
        if body.strip():
            raise EtcdError(INVALID_ARGUMENT, f"the body is not JSON: {error}") from None
        return None


def parse_stream(body: bytes) -> list[Any]:
    """The JSON values that follow each other in a body. Raises EtcdError."""
    documents: list[Any] = []
    try:
        text, at = body.decode(), 0
        while (space := _SPACE.match(text, at)) and space.end() < len(text):
            if len(documents) == MESSAGES_MAX:
                raise EtcdError(INVALID_ARGUMENT, f"a body has at most {MESSAGES_MAX:,} requests")
            document, at = _DECODER.raw_decode(text, space.end())
            documents.append(document)
    except (ValueError, RecursionError) as error:
        raise EtcdError(INVALID_ARGUMENT, f"the body is not JSON: {error}") from None
    return documents


def binary(value: Any) -> bytes:
    """Read padded base64 with the standard alphabet. Like Go, it skips line breaks and takes a list of bytes too."""
    if type(value) is bytes:
        return value
    try:
        if type(value) is list and all(type(byte) is int for byte in value):
            return bytes(value)
        text = value.replace("\n", "").replace("\r", "")
        # Python's strict mode lets padding follow a whole group.
        if len(text) % 4 == 0 and not text.endswith("==="):
            return a2b_base64(text, strict_mode=True)
    except ValueError, AttributeError:
        pass
    raise ValueError("base64 with the standard alphabet and padding")


def int64(value: Any) -> int:
    """Read a signed 64-bit integer, which may be in quotes."""
    if type(value) is str and _INTEGER.fullmatch(value):
        value = int(value)
    if type(value) is not int or not -(1 << 63) <= value < 1 << 63:
        raise ValueError("a 64-bit integer")
    return value


def boolean(value: Any) -> bool:
    """Read true or false."""
    if type(value) is not bool:
        raise ValueError("true or false")
    return value


def string(value: Any) -> str:
    """Read a string."""
    if type(value) is not str:
        raise ValueError("a string")
    return value


def enum(**meanings: int) -> Reader:
    """A reader of an enum by name or by number. The names come in the order of their numbers."""
    by_spelling: dict[str | int, int] = dict(enumerate(meanings.values()))
    by_spelling.update(meanings.items())

    def read(value: Any) -> int:
        if type(value) not in (str, int) or value not in by_spelling:
            raise ValueError(f"one of {', '.join(meanings)}")
        return by_spelling[value]

    return read


def array(value: Any) -> list[Any]:
    """Read a list, and leave its items as they are."""
    if type(value) is not list:
        raise ValueError("a list")
    return value


def described(name: str, kind: str, **readers: Reader) -> Message:
    """The message that the schema calls `kind`. Its enums, lists and inner messages need `readers`."""
    by_type: dict[int, Reader] = {Field.TYPE_BYTES: binary, Field.TYPE_BOOL: boolean, Field.TYPE_STRING: string}
    return Message(
        name, {field.name: by_type.get(field.type, int64) for field in CLASSES[kind].DESCRIPTOR.fields} | readers
    )


def _other_spelling(field: str, spelling: str) -> str:
    return _camel_case(field) if spelling == field else field


def _camel_case(name: str) -> str:
    first, *others = name.split("_")
    return first + "".join(word.title() for word in others)
