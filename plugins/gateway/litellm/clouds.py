"""Hands a deployment at a cloud with settings of its own to the module that reads those settings."""

from typing import Any, Final

from plugins.gateway.litellm import azure, bedrock, vertex
from plugins.gateway.litellm.source import Table

ADDRESS_KEYS: Final = ("aws_bedrock_runtime_endpoint",)
"""The clouds' own names for `api_base`."""


def cloud_prefix_of(model: str, given: Table) -> str:
    """LiteLLM's prefix for a model without one, if the deployment's settings name a cloud. Otherwise ""."""
    return "vertex_ai" if vertex.is_meant(model, given) else ""


def cloud_refusal_of(kind: str, model: str) -> str:
    """Why the gateway cannot serve this model at a provider of this kind, or ""."""
    return vertex.refusal_of(model) if kind == "vertex" else ""


def cloud_settings_of(kind: str, given: Table, *, has_key: bool) -> dict[str, Any]:
    """The settings that only a provider of this kind has."""
    if kind == "azure":
        return {"kind": kind, "api_version": azure.api_version_of(given)}
    if given.take("api_version"):
        given.note("api_version", "ignored; only Azure has versions")
    if kind == "bedrock":
        return {"aws": bedrock.aws_of(given, has_key=has_key)}
    if kind == "vertex":
        if given.take("api_key", str) is not None:
            given.note("api_key", "ignored, as in LiteLLM, which asks Vertex AI with a token")
        vertex.check_address(given)
        return {"kind": kind, "google": vertex.google_of(given)}
    return {}
