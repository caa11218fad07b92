"""Reading the configuration of a running host again. One that has a mistake changes nothing."""

from collections.abc import Awaitable, Callable

import structlog

from host.base.crashes import leaves
from host.base.errors import ConfigError, HostError
from host.config.loading import changed_plugins
from host.config.settings import SECTIONS, Settings
from host.loader.inventory import Inventory, take_valid_inventory

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")

Prepare = Callable[[Settings, Inventory], Awaitable[None]]


async def read_again(
    reload: Callable[[], Settings],
    prepare: Prepare,
    *,
    safe_mode: bool,
    on_refusal: Callable[[list[str]], None] = lambda problems: None,
) -> tuple[Settings, Inventory] | None:
    """Reload and validate the configuration, and return it once `prepare` has set up its requirements. If it is
    unusable (`prepare` raises `HostError`), log the problems, pass them to `on_refusal`, and return None."""
    problems: list[str] = []
    try:
        new = reload()
        inventory = take_valid_inventory(new, safe_mode=safe_mode)
        await prepare(new, inventory)
    except* HostError as group:
        for error in leaves(group):
            problems += error.problems if isinstance(error, ConfigError) else [str(error)]
    if problems:
        on_refusal(problems)
        log.error("the new configuration is not used", problems=problems)
        return None
    return new, inventory


def changed_by(old: Settings, new: Settings) -> set[str]:
    """The plugins whose part differs. Raises `HostError` when only a restart of the host can apply the rest."""
    changed = changed_plugins(old, new)
    if changed == "host":
        raise needs_restart(changed_host_keys(old, new))
    return changed


def changed_host_keys(old: Settings, new: Settings) -> list[str]:
    """The dotted keys outside `[plugins]` whose values differ. The value of a secret is its content."""
    changed = []
    for name, model in SECTIONS.items():
        before = getattr(old, name)
        after = getattr(new, name)
        changed += [f"{name}.{key}" for key in model.model_fields if getattr(before, key) != getattr(after, key)]
    return changed


def needs_restart(keys: list[str]) -> HostError:
    """The error for a change of these keys of the host."""
    return HostError(f"it changes the host's own part, which needs a restart: {', '.join(keys)}")
