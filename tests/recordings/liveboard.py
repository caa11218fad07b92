"""Liveboard's figures, from its JavaScript core in Node.js."""

import json
from functools import partial
from pathlib import Path
from typing import Any

import trio

from tests.recordings import Recording
from tests.web.kit import find_node


async def _record(figure: str) -> Any:
    done = await trio.run_process([find_node(), Path(__file__).with_suffix(".mjs"), figure], capture_stdout=True)
    return json.loads(done.stdout)


RECORDINGS = [Recording(f"liveboard-{figure}", partial(_record, figure)) for figure in ("order", "typing", "tree")]
