"""Runs the host and Node, and compacts a board when a story asks for it."""

import json
import shutil
import subprocess
from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import Any

import trio

from tests.plugins.liveboard.open_rooms import open_host, service_of
from tests.web.kit import ROOT, find_node

HERE = Path(__file__).parent
NEVER_S = 3600
# Only a story compacts its board, and its pages send no heartbeat.
SETTINGS = dict.fromkeys(("compact_interval", "room_idle", "silence_max", "presence_ttl", "people_interval"), NEVER_S)
WEEK_LATER = """WITH sites AS (UPDATE liveboard.sites SET seen_at = seen_at - interval '8 days' WHERE room = %(room)s)
    UPDATE liveboard.operations SET committed_at = committed_at - interval '8 days' WHERE room = %(room)s"""


def scripts_in(folder: Path) -> Path:
    """Copy the scripts for Node, which has no site root and no IndexedDB. Returns the main one."""
    web, here = folder / "web", folder / HERE.relative_to(ROOT)
    for part in ("web/assets", "web/liveboard", HERE.relative_to(ROOT)):
        for script in (ROOT / part).rglob("*.js"):
            copy = folder / script.relative_to(ROOT)
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_text(script.read_text().replace('from "/assets/', f'from "{web.as_uri()}/assets/'))
    (web / "liveboard/client/storage.js").write_text(f'export {{ openKept }} from "{here.as_uri()}/browser.js";')
    shutil.copy(ROOT / "package.json", folder)
    return here / "main.js"


async def play(
    seeds: Iterable[int], folder: Path, postgres_url: str, redis_url: str = "embedded", *, about: str = "compaction"
) -> dict[str, Any]:
    """Returns `faults`, one text per failed seed, and `counts` of what the stories met."""
    script = scripts_in(folder / "scripts")
    async with open_host(postgres_url, redis_url, folder, commit_interval=0, **SETTINGS) as host:
        rooms, writing = service_of(host).rooms, trio.Lock()

        async def answer(id: int, room: str, is_later: bool) -> None:
            if is_later:
                await rooms.store._postgres.execute(WEEK_LATER, {"room": room})
            pruned = await rooms.open[room].compact() if room in rooms.open else 0
            reply = {"id": id, "pruned": pruned, "rev": (await rooms.store.revs([room]))[room]}
            async with writing:
                await node.stdin.send_all(json.dumps(reply).encode() + b"\n")

        async with trio.open_nursery() as nursery:
            command = [find_node(), "--max-semi-space-size=64", script, host.url, about, *map(str, seeds)]
            run = partial(trio.run_process, command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            node, rest, result = await nursery.start(run), b"", {}
            async with node.stdin, node.stdout:
                async for data in node.stdout:
                    *lines, rest = (rest + data).split(b"\n")
                    for message in map(json.loads, lines):
                        if "faults" in message:
                            result = message
                        else:
                            nursery.start_soon(partial(answer, **message))
    return result
