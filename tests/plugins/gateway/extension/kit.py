"""A gateway with scripted providers, the example's filter for the key `ann`, and a probe. `bob` has no filter."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from tests.plugins.gateway.kit import House
from tests.plugins.gateway.scripted import Scripted, open_scripted
from tests.web.kit import ROOT

MAIL = "ann@example.org"
ANN, BOB = "a" * 24, "b" * 24
BESIDE = {
    "personal_data": {"file": str(ROOT / "examples/extensions/personal_data.py")},
    "probe": {"file": str(Path(__file__).with_name("probe.py"))},
}


@asynccontextmanager
async def open_extended(folder: Path, **config: Any) -> AsyncIterator[tuple[House, Scripted, Any]]:
    keys: dict[str, Any] = {"ann": {"team": "care"}, "bob": {}}
    for name, secret in (("ann", ANN), ("bob", BOB)):
        (folder / name).write_text(secret)
        keys[name]["key"] = {"file": str(folder / name)}
    defaults: dict[str, Any] = {
        "beside": BESIDE,
        "teams": {"care": {}},
        "filters": {"personal_data": {"teams": ["care"]}, "probe": {"except_keys": ["bob"]}},
        "request_log": {"bodies": True},
    }
    async with open_scripted(folder, virtual_keys=keys, **(defaults | config)) as (house, scripted):
        house.http.headers["authorization"] = f"Bearer {ANN}"
        with house.gateway.filters.calls.extensions.use("probe") as probe:
            pass
        yield house, scripted, probe


def reload(house: House, **parts: Any) -> None:
    settings = house.gateway.settings
    new = type(settings).model_validate(parts)
    assert house.gateway.reconfigure(settings.model_copy(update={name: getattr(new, name) for name in parts}))


def said(content: Any) -> Any:
    return [{"role": "user", "content": content}]


async def ask_for_session(house: House, key: str) -> int:
    """The status of a Realtime handshake."""
    headers = {"connection": "upgrade", "upgrade": "websocket", "authorization": f"Bearer {key}"}
    headers |= {"sec-websocket-version": "13", "sec-websocket-key": "A" * 22 + "=="}
    return (await house.http.get("/v1/realtime?model=a/m", headers=headers)).status_code
