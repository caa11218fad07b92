"""The samples of data format 2."""

import json
from pathlib import Path

FILES = Path(__file__).parent / "format_2"
FRONTROW, BOARDS, GATEWAY, RAFT = (
    json.loads((FILES / f"{name}.json").read_bytes()) for name in ("frontrow", "liveboard", "gateway", "raft")
)
ORDERS = FRONTROW["orders"]
API, OFFICE = "/api/frontrow", "/frontrow/office"
