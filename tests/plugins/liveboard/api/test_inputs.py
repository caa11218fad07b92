"""An input of the HTTP API takes effect, is refused by name, or is reported as ignored."""

import unicodedata
from urllib.parse import quote

from tests.plugins.liveboard.api.kit import ROOMS, ask, make
from tests.plugins.liveboard.open_rooms import host

__all__ = ["host"]


async def test_password_opens_in_both_spellings_of_its_accents(host) -> None:
    composed, decomposed = (unicodedata.normalize(form, "grün") for form in ("NFC", "NFD"))
    for kept, typed, status in ((composed, decomposed, 200), (decomposed, composed, 200), (composed, "grun", 403)):
        made = await make(host, password=kept)
        answer = await ask(host, "GET", made["room"], made["edit_key"], password=f"UTF-8''{quote(typed)}")
        assert answer.status_code == status


async def test_title_of_spaces_is_treated_like_an_empty_one(host) -> None:
    made = await make(host, title="  ")
    assert made["title"] == "Untitled"
    headers = {"x-liveboard-key": made["edit_key"]}
    answer = await host.http.patch(f"{ROOMS}/{made['room']}", json={"title": "  "}, headers=headers)
    assert answer.status_code == 422


async def test_next_key_without_effect_is_reported(host) -> None:
    made = await make(host)
    headers = {"x-liveboard-key": made["owner_key"], "x-liveboard-next-key": "f" * 32}
    for link, ignored in (("edit", ["x-liveboard-next-key"]), ("owner", None)):
        answer = await host.http.post(f"{ROOMS}/{made['room']}/links/{link}", headers=headers)
        assert answer.raise_for_status().json().get("ignored") == ignored


async def test_storage_refuses_a_visitor_that_is_no_address(host) -> None:
    statuses = {"nonsense": 400, "203.0.113": 400, "203.0.113.7": 200, "2001:db8::/64": 200, "a" * 20: 200}
    for visitor, status in statuses.items():
        answer = await host.http.get("/api/liveboard/storage", params={"visitor": visitor})
        assert answer.status_code == status, visitor


async def test_true_is_not_read_as_a_number(host) -> None:
    made = await make(host)
    headers = {"x-liveboard-key": made["owner_key"]}
    for width, status in ((True, 422), (1, 204)):
        rules = {"view": [0, 0, width, 1]}
        answer = await host.http.patch(f"{ROOMS}/{made['room']}/rules", json=rules, headers=headers)
        assert answer.status_code == status
    assert (await host.http.post("/api/liveboard/proof", json={"seeds": True})).status_code == 422
