"""Values of a configuration that must not be seen: `Secret`, by reference, and `ServiceUrl`, the address of a server.

Neither shows its value in `repr`, `str`, a format, JSON, or an error.
"""

import os
import re
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from host.base.errors import HostError
from host.base.redaction import REDACTED, redact_url
from host.base.text_files import decode_text, invisible_character
from host.base.unusable import unusable

if TYPE_CHECKING:
    from pydantic import GetCoreSchemaHandler, GetJsonSchemaHandler
    from pydantic_core import core_schema

UNGUESSABLE_CHARS: Final = 20
"""Length at which a random token is unguessable even with no rate limit: about 80 bits in hex."""

# A secret file larger than this is a wrong path, not a secret.
SECRET_FILE_BYTES_MAX: Final = 64 * 1024

_EXPECTED_SECRET: Final = 'a secret by reference: { env = "NAME" } or { file = "PATH" }'
_EXPECTED_URL: Final = '"embedded", a URL, or a reference { env = "NAME" } or { file = "PATH" }'


class Secret:
    """A value that must not be seen, such as a password. Only `reveal` returns it.

    The operator gives it as `{ env = "NAME" }` or `{ file = "PATH" }`, and the host refuses a literal value. JSON shows
    that reference, or `<redacted>` for a secret that code has made from a text.
    """

    __slots__ = ("_reference", "_value")

    def __init__(self, value: str, *, reference: Mapping[str, str] | None = None) -> None:
        self._value = value
        self._reference = dict(reference) if reference else None

    def reveal(self) -> str:
        """The value itself. Do not log it, and do not keep it longer than the call that needs it."""
        return self._value

    def shown(self) -> Any:
        """A substitute that is safe to print: the secret's source, as the configuration names it."""
        return dict(self._reference) if self._reference else REDACTED

    def __repr__(self) -> str:
        return f"{type(self).__name__}({REDACTED})"

    __str__ = __repr__

    def __bool__(self) -> bool:
        return bool(self._value)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Secret) and type(other) is type(self) and other._value == self._value

    def __hash__(self) -> int:
        return hash((type(self), self._value))

    def __reduce__(self) -> Any:
        raise TypeError("a Secret cannot be pickled: its value would be in the clear")

    def __copy__(self) -> "Secret":
        return self

    def __deepcopy__(self, memo: object) -> "Secret":
        return self

    @classmethod
    def _read(cls, value: object, info: "core_schema.ValidationInfo") -> "Secret":
        if isinstance(value, cls):
            return value
        if not isinstance(value, Mapping):
            raise unusable(_EXPECTED_SECRET, f"{_kind(value)}, not shown")
        return cls(resolve_secret(value, info.context or {}), reference=value)

    @classmethod
    def __get_pydantic_core_schema__(cls, source: Any, handler: "GetCoreSchemaHandler") -> "core_schema.CoreSchema":
        from pydantic_core import core_schema  # Some commands read secrets without pydantic.

        return core_schema.with_info_plain_validator_function(
            cls._read,
            serialization=core_schema.plain_serializer_function_ser_schema(_dump, info_arg=True, when_used="json"),
        )

    @classmethod
    def __get_pydantic_json_schema__(
        cls, schema: "core_schema.CoreSchema", handler: "GetJsonSchemaHandler"
    ) -> dict[str, Any]:
        return {"anyOf": _reference_schemas()}


class ServiceUrl(Secret):
    """The address of a server: "embedded", or a URL that may hold a password, written out or by reference.

    A URL that was written out is shown without its password.
    """

    __slots__ = ()

    @property
    def is_embedded(self) -> bool:
        """Whether the host starts a private server of its own instead."""
        return self._value == "embedded"

    def shown(self) -> Any:
        return dict(self._reference) if self._reference else redact_url(self._value)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({redact_url(self._value)!r})"

    __str__ = __repr__

    @classmethod
    def _read(cls, value: object, info: "core_schema.ValidationInfo") -> "Secret":
        if isinstance(value, cls):
            return value
        reference = value if isinstance(value, Mapping) else None
        if reference is not None:
            value = resolve_secret(reference, info.context or {})
        if not isinstance(value, str) or (value != "embedded" and not re.match(r"[a-z][a-z0-9+]*://.", value)):
            raise unusable(_EXPECTED_URL, f"{_kind(value)}, not shown")
        return cls(value, reference=reference)

    @classmethod
    def __get_pydantic_json_schema__(
        cls, schema: "core_schema.CoreSchema", handler: "GetJsonSchemaHandler"
    ) -> dict[str, Any]:
        return {"anyOf": [{"type": "string", "examples": ["embedded"]}, *_reference_schemas()]}


def _dump(secret: Secret, info: "core_schema.SerializationInfo") -> Any:
    return secret.reveal() if (info.context or {}).get("reveal") else secret.shown()


def resolve_secret(reference: Mapping[Any, Any], context: Mapping[str, Any]) -> str:
    """Resolve a reference to its text. `context` may have the `env`, and the `files` of `secret_file_content`.

    Raises:
        PydanticCustomError: the reference is malformed, or there is nothing behind it.
    """
    env: Mapping[str, str] = context.get("env", os.environ)
    match dict(reference):
        case {"env": str(name), **rest} if name and not rest:
            if not env.get(name):
                raise unusable(f"the environment variable {name} to be set", "it unset or empty")
            return env[name]
        case {"file": str(name), **rest} if name and not rest:
            return _read_secret_file(Path(name), context.get("files", {}))
    raise unusable(_EXPECTED_SECRET, "another table, not shown")


def secret_file_content(path: Path, files: dict[str, bytes]) -> bytes:
    """The start of a file, read only once: `files` keeps it under its path. Raises OSError or RuntimeError."""
    if str(path) not in files:
        with path.expanduser().open("rb") as file:
            files[str(path)] = file.read(SECRET_FILE_BYTES_MAX + 1)
    return files[str(path)]


def _read_secret_file(path: Path, files: dict[str, bytes]) -> str:
    try:
        data = secret_file_content(path, files)
        whole = decode_text(data, str(path))
    except (OSError, RuntimeError) as error:
        reason = getattr(error, "strerror", None) or str(error)
        raise unusable(f"a readable file {str(path)!r}", reason.lower()) from None
    except HostError:
        # The decoder's message shows a byte of the secret.
        found = "other bytes — save the file as plain text in UTF-8"
        raise unusable(f"text in UTF-8 in the file {str(path)!r}", found) from None
    if len(data) > SECRET_FILE_BYTES_MAX:
        raise unusable(f"at most {SECRET_FILE_BYTES_MAX} bytes in the file {str(path)!r}", "more")
    text = whole.strip()
    if not text:
        raise unusable(f"a secret in the file {str(path)!r}", "it empty")
    if invisible := invisible_character(text[0] + text[-1]):
        raise unusable(f"only a secret in the file {str(path)!r}", f"{invisible} before or after it — delete it")
    return text


def _reference_schemas() -> list[dict[str, Any]]:
    return [
        {
            "type": "object",
            "properties": {key: {"type": "string"}},
            "required": [key],
            "additionalProperties": False,
        }
        for key in ("env", "file")
    ]


def _kind(value: object) -> str:
    kinds: dict[type, str] = {str: "text", bool: "a boolean", int: "a number", float: "a number", list: "an array"}
    return kinds.get(type(value), "a table" if isinstance(value, Mapping) else "something else")
