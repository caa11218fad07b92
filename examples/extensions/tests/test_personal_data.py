"""The simulated model repeats its prompt, so its answer shows what it has received."""

from pathlib import Path

import pytest

from host.testing import running_host

PLUGIN = Path(__file__).parents[1] / "personal_data.py"
GATEWAY = {"use_postgres": False, "providers_from_environment": False, "filters": {"personal_data": {}}}
TEXT = "Order 4000 0000 0000 0001: ann@example.org, +46 70 174 06 05, 4242 4242 4242 4242."
HIDDEN = "Order 4000 0000 0000 0001: [email], [phone], [card]."


@pytest.mark.trio
@pytest.mark.parametrize("action", ["replace", "refuse"])
async def test_personal_data_does_not_reach_the_model(tmp_path: Path, action: str) -> None:
    plugin = {"file": str(PLUGIN), "action": action}
    async with running_host({"gateway": GATEWAY, "personal_data": plugin}, data_dir=tmp_path) as host:
        clean, personal = [
            await host.http.post(
                "/v1/chat/completions",
                json={"model": "demo", "temperature": 0, "messages": [{"role": "user", "content": text}]},
            )
            for text in (HIDDEN, TEXT)
        ]
    assert clean.json()["choices"][0]["message"]["content"] == HIDDEN
    if action == "refuse":
        assert (personal.status_code, personal.json()["error"]["code"]) == (400, "filter_refused")
    else:
        # Behind the filter, both requests are the same.
        assert personal.headers["x-quartet-cache"] == "hit"
        assert personal.json() == clean.json()
