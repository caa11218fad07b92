"""What the routes that change keys and teams have in common."""

from typing import Any, Final

from host.api import HttpProblem, PluginContext
from plugins.gateway.keys.manager import KeyManager

NOT_STORED: Final = (
    "Storage is switched off, so a restart deletes this {}. Set plugins.gateway.use_postgres = true to keep it."
)
NOT_CHANGED: Final = "It is in the configuration. Or type “edit-conflict”: a changed member is no longer as `shown`"


def warning(*sentences: str) -> dict[str, Any]:
    """The member `warning` of an answer, which the commands and the page show."""
    return {"warning": " ".join(sentences)} if sentences else {}


def require_shared_store(ctx: PluginContext, keys: KeyManager) -> None:
    """Raise `HttpProblem` 409 unless a change would reach all workers."""
    if ctx.siblings.count > 1 and not keys.is_stored:
        remedy = "Set plugins.gateway.use_postgres = true, or change keys and teams in the configuration"
        raise HttpProblem(409, f"Without Postgres, this change would reach only one of the workers. {remedy}")


def storage_warnings(keys: KeyManager, kind: str) -> list[str]:
    """A sentence if a restart deletes a new "key" or "team"."""
    return [] if keys.is_stored else [NOT_STORED.format(kind)]
