"""Carries over the API version of a deployment at Azure."""

import re

from plugins.gateway.litellm.source import Table


def api_version_of(given: Table) -> str | None:
    """The provider's `api_version`."""
    version: str | None = given.take("api_version", str)
    if version is None or re.fullmatch(r"[\d-]{10}(-preview)?|v1", version):
        return version
    given.note("api_version", "replaced by Azure's v1 API; write a date to keep a dated version")
    return None
