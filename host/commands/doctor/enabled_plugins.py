"""Checks of the enabled plugins: whether they load, and whether they get ready."""

from collections.abc import Iterator

from host.base.errors import HostError
from host.commands.doctor import trial
from host.commands.doctor.findings import Finding
from host.config.settings import Settings
from host.loader.inventory import Inventory


def check_start(settings: Settings, *, safe_mode: bool) -> Iterator[Finding]:
    """Whether the enabled plugins get ready when they are started on empty servers of their own."""
    try:
        failed = trial.failed_plugins(settings, safe_mode=safe_mode)
    except HostError as error:
        if settings.postgres.url.is_embedded or settings.redis.url.is_embedded:
            yield Finding("trial start", "failure", str(error))
        else:
            yield Finding("trial start", "warning", f"skipped, because only the trial needs embedded servers: {error}")
        return
    for name, reason in failed.items():
        yield Finding("trial start", "failure", f"{name}: {reason}", f"see quartet plugins check {name}")
    if not failed:
        yield Finding("trial start", "ok", "every enabled plugin gets ready on empty servers of its own")


def check_plugins(inventory: Inventory) -> Iterator[Finding]:
    """Whether every enabled plugin can be imported and ordered."""
    for error in inventory.errors.values():
        hint = error.hint or f"see quartet plugins check {error.plugin}"
        yield Finding("plugin", "failure", f"{error.plugin} ({error.origin}): {error.phase}: {error.reason}", hint)
    names = [plugin.name for plugin in inventory.ordered]
    if names:
        yield Finding("plugins", "ok", ", ".join(names))
    elif not inventory.errors:
        yield Finding("plugins", "warning", "none is enabled", "set enabled = true under [plugins.NAME]")
