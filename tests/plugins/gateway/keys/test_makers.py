"""Each stored key records who created it, and the removal of a person says what became of all their keys."""

import psycopg

from tests.host.sign_in.kit import signed_in
from tests.plugins.gateway.keys.people_kit import API, KEYLESS_APP, ROOT, listed, open_site

EVE = signed_in("Eve", "a")
EVE_AS_ADMINISTRATOR = signed_in("Eve", "a", "admins")


async def create(host, who, name):
    (await host.http.post(f"{API}/keys", json={"name": name, "team": "a"}, headers=who)).raise_for_status()


async def remove(host, name):
    people = (await host.http.get("/-/people.json", headers=ROOT)).json()["people"]
    [person] = [each for each in people if each["name"] == name]
    return (await host.http.post("/-/people/remove", json={"id": person["id"]}, headers=ROOT)).raise_for_status().text


async def test_a_removal_names_the_keys_that_an_administrator_made(tmp_path, postgres_url):
    async with open_site(tmp_path, postgres_url=postgres_url) as host:
        await create(host, EVE, "laptop")
        await create(host, EVE_AS_ADMINISTRATOR, "notebook")
        await create(host, KEYLESS_APP, "website")
        await host.http.patch(f"{API}/keys/notebook", json={"budget_usd": 5}, headers=ROOT)
    async with open_site(tmp_path, postgres_url=postgres_url) as host:
        keys = (await host.http.get(f"{API}/keys", headers=ROOT)).json()["keys"]
        assert sorted(key["made_by"] for key in keys) == ["Eve", "Eve", "an administrator"]
        # The second time, she has nothing but the key that she made as an administrator.
        for _ in range(2):
            result = await remove(host, "Eve")
            assert "although the person has created or rotated them: notebook." in result
            assert "website" not in result
        assert sorted(await listed(host, ROOT)) == ["notebook", "website"]


async def test_a_removal_names_the_keys_whose_maker_is_unknown(tmp_path, postgres_url):
    async with open_site(tmp_path, postgres_url=postgres_url) as host:
        await create(host, EVE, "laptop")
        await create(host, EVE_AS_ADMINISTRATOR, "notebook")
    with psycopg.connect(postgres_url) as connection:
        connection.execute("UPDATE gateway.keys SET maker_id = NULL, maker_name = NULL")
    async with open_site(tmp_path, postgres_url=postgres_url) as host:
        assert "does not know who has created these keys, which keep working: notebook." in await remove(host, "Eve")
