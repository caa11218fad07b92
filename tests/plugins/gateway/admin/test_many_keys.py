"""The work for one key does not grow with the number of keys, and the page shows them a part at a time."""

import re

from plugins.gateway import stored_summary
from plugins.gateway.admin.keys_page import ROWS_SHOWN
from plugins.gateway.keys import manager
from tests.plugins.gateway.kit import open_house

COUNT = 2 * ROWS_SHOWN + 20
_ADD_KEYS = """
INSERT INTO gateway.keys (name, id, digest, limits)
SELECT name, name, sha256(name::bytea), jsonb_build_object('name', name, 'team', 'all')
  FROM generate_series(1, %s) AS number, concat('key-', number) AS name
"""


async def add_keys(house):
    await house.http.put("/api/gateway/teams/all", json={})
    await house.gateway.ctx.postgres.execute(_ADD_KEYS, (COUNT,))
    assert len((await house.http.get("/api/gateway/keys")).json()["keys"]) == COUNT


async def test_the_page_has_pages_a_search_and_the_form_of_any_key(tmp_path, postgres_url):
    async def page(**query):
        text = (await house.http.get("/gateway/keys", params=query)).text
        return [int(number) for number in re.findall(r'href="/gateway/keys/key-(\d+)"', text)], text

    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        await add_keys(house)
        pages = [await page(keys_offset=offset) for offset in (0, ROWS_SHOWN, 2 * ROWS_SHOWN)]
        assert sorted(number for numbers, _ in pages for number in numbers) == list(range(1, COUNT + 1))
        assert [("Previous keys" in text, "Next keys" in text) for _, text in pages] == [(0, 1), (1, 1), (1, 0)]
        assert sorted((await page(find="KEY-12"))[0]) == [12, 120]
        last = pages[2][0][-1]
        assert f"Edit the key key-{last}" in (await page(key=f"key-{last}"))[1]


async def test_a_change_of_one_key_describes_no_other(tmp_path, postgres_url, monkeypatch):
    described = set()

    def note(module, name):
        function = getattr(module, name)
        monkeypatch.setattr(module, name, lambda key: described.add(key.name) or function(key))

    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        await add_keys(house)
        note(manager, "limits_of")
        note(stored_summary, "fingerprint_of")
        assert (await house.http.patch("/api/gateway/keys/key-7", json={"budget_usd": 1})).status_code == 200
        assert (await house.http.get("/gateway/keys/key-7")).status_code == 200
    assert described == {"key-7"}
