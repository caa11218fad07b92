"""What every installation must be able to do."""

import re
import time

from tests.install.building import CHECKOUT
from tests.install.machine import PATIENCE_S

NEWEST_PYTHON = re.search(r"^PYTHONS := .* (\S+)$", (CHECKOUT / "Makefile").read_text(), re.MULTILINE)[1]


def assert_four_proofs_pass(client):
    """The host runs each proof after its start, as the button does. It repeats one that could not decide."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        cards = client.get("/-/overview.json").json()["cards"]
        results = {card["plugin"]: card["proof"]["result"] for card in cards if card["proof"]}
        if sum(result["verdict"] != "unknown" for result in results.values()) == 4:
            break
        assert time.monotonic() < deadline, results
        time.sleep(0.2)
    assert [result["verdict"] for result in results.values()] == ["holds"] * 4, results
    assert [results["frontrow"][key] for key in ("buyers", "booked", "rejected", "oversold")] == [1000, 1, 999, 0]
    assert client.get("/", headers={"accept": "text/html"}).status_code == 200
