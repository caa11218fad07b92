"""Checks of the enabled plugins: whether they load, whether they get ready, and what the running ones report."""

from collections.abc import Iterator
from typing import Final

import httpx
import trio

from host.base.errors import HostError
from host.commands.doctor import trial
from host.commands.doctor.findings import Finding
from host.commands.doctor.front_door import TIMEOUT_S
from host.commands.running_host import open_host_client
from host.config.settings import Settings
from host.loader.inventory import Inventory
from host.review.step import review
from host.runtime.reload_outcome import has_refused_reload
from host.runtime.status import REFUSED_RELOAD

_UNWELL: Final = ("degraded", "backoff", "failed")
_RELOAD_AGAIN: Final = "correct the configuration and reload again, or restart the host"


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


def check_health(settings: Settings) -> Iterator[Finding]:
    """The failing health checks and plugins of the host that runs with these settings, and its refused reload."""

    async def ask() -> httpx.Response:
        with trio.fail_after(TIMEOUT_S):
            async with open_host_client(settings) as client:
                return await client.get("/-/plugins.json")

    refusal = ""
    try:
        host = trio.run(ask).json()["host"]
        troubles = [f"{each['name']}: {each['reason']}" for each in host["plugins"] if each["state"] in _UNWELL]
        refusal = "; ".join(host.get("refused_reload", ()))
    except HostError, httpx.HTTPError, OSError, trio.TooSlowError, ValueError, LookupError, TypeError:
        troubles = ["the running host did not report the state of its plugins"]
    for trouble in troubles:
        yield Finding("health", "warning", trouble)
    if refusal:
        yield Finding("reload", "warning", f"{REFUSED_RELOAD}: {refusal}", _RELOAD_AGAIN)


def check_host_elsewhere(settings: Settings) -> Iterator[Finding]:
    """Finds a host that does not answer at the configured address, because it has refused that configuration."""
    if has_refused_reload(settings.data.dir):
        yield Finding("reload", "warning", f"{REFUSED_RELOAD}, at another address; its log says why", _RELOAD_AGAIN)


def check_notes(inventory: Inventory, settings: Settings | None = None) -> Iterator[Finding]:
    """What the review of the configuration finds. Without `settings`, the host's sections have their defaults."""
    found = trio.run(review, settings or Settings(), inventory)
    yield from (Finding("configuration", "failure", line) for line in found.refusals)
    yield from (Finding("configuration", "warning", line) for line in found.notes)
    yield from (Finding("plugin", "failure", line) for line in found.crashes)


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
