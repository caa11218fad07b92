"""The project, the location and the service account of a provider at Vertex AI. Reading them asks no server."""

import json
import os
import re
from collections.abc import Mapping
from typing import Annotated, Any, Final

from pydantic import AfterValidator, BeforeValidator, Field, TypeAdapter, ValidationError
from pydantic_core import PydanticCustomError

from host.api import Secret
from plugins.gateway.config.part import Part
from plugins.gateway.core.vertex import GLOBAL, Place

PROJECT: Final = re.compile(r"([a-z0-9.-]{1,100}:)?[a-z0-9][a-z0-9-]{0,29}")
LOCATION: Final = re.compile(r"global|us|eu|[a-z]{2,20}-[a-z]{2,20}[0-9]{1,2}")
"""It becomes part of the host that gets the token."""
A_PROJECT: Final = "a project's id, such as my-project"
A_LOCATION: Final = "global, us, eu or a region such as europe-west4"
_A_KEY_FILE: Final = "the JSON key of a service account"
_DOWNLOAD: Final = "download the key again, and leave it unchanged"


class _PublicText(Secret):
    """Text that may come by reference, and may be shown."""

    __slots__ = ()

    def shown(self) -> Any:
        shown = super().shown()
        return shown if isinstance(shown, dict) else self.reveal()


def _as_text(given: object) -> object:
    # A project also has a number.
    return _PublicText(str(given)) if type(given) in (str, int) else given


def _matching(pattern: re.Pattern[str], expected: str) -> AfterValidator:
    def checked(text: _PublicText) -> _PublicText:
        if text and not pattern.fullmatch(text.reveal()):
            raise _unusable(expected, "other text")
        return text

    return AfterValidator(checked)


def _service_account(given: Secret) -> Secret:
    """The key's JSON. A variable may also hold the path of its file, as is usual with Google's tools."""
    if os.path.isfile(given.reveal()):
        given = _read_from(given)
    try:
        key = json.loads(given.reveal())
    except json.JSONDecodeError as error:
        raise _unusable(_A_KEY_FILE, f"no file's path, and invalid JSON in line {error.lineno} — {_DOWNLOAD}") from None
    if not isinstance(key, dict) or key.get("type") != "service_account":
        found = "other JSON — name other kinds of credentials in GOOGLE_APPLICATION_CREDENTIALS instead"
        raise _unusable(_A_KEY_FILE, found)
    for name in ("client_email", "private_key", "token_uri"):
        if not key.get(name) or not isinstance(key[name], str):
            raise _unusable(_A_KEY_FILE, f"no {name} in it — {_DOWNLOAD}")
    if not _is_private_key(key["private_key"]):
        raise _unusable(_A_KEY_FILE, f"a damaged private_key — {_DOWNLOAD}")
    return given


def _read_from(path: Secret) -> Secret:
    try:
        content = TypeAdapter(Secret).validate_python({"file": path.reveal()})
    except ValidationError:
        raise _unusable(_A_KEY_FILE, "the path of a file that is unreadable, empty or no plain text") from None
    reference = path.shown()
    return Secret(content.reveal(), reference=reference if isinstance(reference, dict) else None)


def _is_private_key(text: str) -> bool:
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import load_pem_private_key

    try:
        # The full check would stall a reload. Google's library makes it before it signs.
        load_pem_private_key(text.encode(), None, unsafe_skip_rsa_key_validation=True)
    except ValueError, TypeError, UnsupportedAlgorithm:
        return False
    return True


def _unusable(expected: str, found: str) -> PydanticCustomError:
    return PydanticCustomError("google", expected, {"found": found})


_Text = Annotated[_PublicText, BeforeValidator(_as_text, json_schema_input_type=str | Secret)]


class GoogleSettings(Part):
    """Where Vertex AI runs the requests, and as whom."""

    project: Annotated[_Text, _matching(PROJECT, A_PROJECT)] = Field(
        default=_PublicText(""),
        description="The project's id, as text or a reference. Else GOOGLE_CLOUD_PROJECT, or that of the credentials.",
    )
    location: Annotated[_Text, _matching(LOCATION, A_LOCATION)] = Field(
        default=_PublicText(""),
        description='"global", "us", "eu" or a region, as text or a reference. Else GOOGLE_CLOUD_LOCATION, or global.',
    )
    service_account: Annotated[Secret, AfterValidator(_service_account)] | None = Field(
        default=None,
        description="A service account's JSON key. Without any key, Google's application default credentials apply.",
    )

    @property
    def is_given(self) -> bool:
        return bool(self.project or self.location or self.service_account)

    def place(self, environment: Mapping[str, str]) -> Place:
        """The place, with missing values from the environment. Raises `ValueError` if one of those is unusable."""
        project = self.project.reveal() or environment.get("GOOGLE_CLOUD_PROJECT", "")
        location = self.location.reveal() or environment.get("GOOGLE_CLOUD_LOCATION") or GLOBAL
        if project and not PROJECT.fullmatch(project):
            raise ValueError(f"GOOGLE_CLOUD_PROJECT must be {A_PROJECT}")
        if not LOCATION.fullmatch(location):
            raise ValueError(f"GOOGLE_CLOUD_LOCATION must be {A_LOCATION}")
        return Place(project, location)
