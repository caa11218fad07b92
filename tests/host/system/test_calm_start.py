"""A first start prints few lines and no error, also on a slow machine."""

import subprocess
import sys
import threading
from unittest.mock import Mock

import pytest
import trio
import trio.testing
from structlog.testing import capture_logs

from host.system import watchdog
from host.testing import running_host

CALL_HOOKS = """
import sys
from host.commands.dry_run import offer_of
from host.config.loading import load_settings
from host.loader.inventory import take_inventory

inventory = take_inventory(load_settings(None, {}, []))
before = set(sys.modules)
for plugin in inventory.ordered:
    offer_of(plugin, inventory.configured[plugin.name][1])
print(*(name for name in set(sys.modules) - before if name.startswith("plugins.") and ".sim" not in name))
"""


async def test_a_plugins_migrations_take_one_line(postgres_url, redis_url, tmp_path):
    with capture_logs() as lines:
        async with running_host({"liveboard": {}}, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path):
            pass
    (line,) = [line for line in lines if line["event"] == "migrated"]
    assert line["count"] >= 8


def test_the_hooks_of_built_in_plugins_import_little_on_the_event_loop():
    late = subprocess.run([sys.executable, "-c", CALL_HOOKS], capture_output=True, text=True, check=True)
    assert len(late.stdout.split()) < 30


@pytest.mark.parametrize(
    ("is_starting", "patience_s", "is_reported"), [(True, 60, False), (True, 0, True), (False, 60, True)]
)
async def test_a_start_may_block_the_loop_for_longer(monkeypatch, is_starting, patience_s, is_reported):
    reported = threading.Event()
    for name, value in {"CHECK_S": 0.01, "BLOCKED_S": 0, "_STARTING_S": patience_s}.items():
        monkeypatch.setattr(watchdog, name, value)
    monkeypatch.setattr(watchdog, "log", Mock(error=lambda *_, **__: reported.set()))
    dog = watchdog.LoopWatchdog(dict)
    dog.is_starting = is_starting
    async with trio.open_nursery() as nursery:
        nursery.start_soon(dog.run)
        await trio.testing.wait_all_tasks_blocked()
        assert reported.wait(30 if is_reported else 0.2) == is_reported
        nursery.cancel_scope.cancel()
