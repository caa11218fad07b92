"""Who may rotate, pause and resume a key and read its history, and what a newcomer with a removed person's id gets."""

import pytest

from tests.host.sign_in.kit import signed_in
from tests.plugins.gateway.keys.people_kit import ADA, API, BEN, LEA, ROOT, ZOE, chat, listed, open_site, spenders
from tests.waiting import eventually


@pytest.fixture(params=["postgres", "memory"])
async def host(request, tmp_path):
    url = "embedded" if request.param == "memory" else request.getfixturevalue("postgres_url")
    async with open_site(tmp_path, postgres_url=url) as running:
        yield running


async def create(host, who, name="laptop"):
    return (await host.http.post(f"{API}/keys", json={"name": name, "team": "a"}, headers=who)).json()


async def order(host, who, name, verb, **body):
    return (await host.http.post(f"{API}/keys/{name}/{verb}", json=body or None, headers=who)).status_code


async def remove(host, name):
    people = (await host.http.get("/-/people.json", headers=ROOT)).json()["people"]
    [person] = [each for each in people if each["name"] == name]
    return (await host.http.post("/-/people/remove", json={"id": person["id"]}, headers=ROOT)).raise_for_status().text


async def test_only_those_who_see_a_key_change_it_and_read_its_history(host):
    name = (await create(host, ADA))["name"]
    for who, status in ((BEN, 404), (ZOE, 404), (ADA, 200), (LEA, 200)):
        assert [await order(host, who, name, verb) for verb in ("rotate", "pause", "resume")] == [status] * 3
    await host.http.delete(f"{API}/keys/{name}", headers=ADA)
    for who, status in ((BEN, 404), (ZOE, 404), (ADA, 200), (LEA, 200)):
        for path in (f"{API}/keys/{name}/history", f"/gateway/keys/{name}"):
            assert (await host.http.get(path, headers=who)).status_code == status
    changes = (await host.http.get(f"{API}/keys/{name}/history", headers=ADA)).json()["changes"]
    assert [each["by"] for each in changes] == ["Ada", *["Lea"] * 3, *["Ada"] * 4]
    assert (await host.http.get(f"{API}/teams/a/history", headers=ZOE)).status_code == 404


async def test_nobody_ends_the_pause_of_a_higher_role(host):
    await chat(host, ADA)
    [name] = await listed(host, ADA)
    assert await order(host, ADA, name, "rotate") == 409
    for pauser, lower in ((LEA, ADA), (ROOT, LEA)):
        await order(host, pauser, name, "pause")
        await order(host, lower, name, "pause")
        assert await order(host, lower, name, "resume") == 403
        assert (await host.http.delete(f"{API}/keys/{name}", headers=lower)).status_code == 403
        assert (await chat(host, ADA)).json()["error"]["code"] == "key_paused"
    assert await order(host, ROOT, name, "resume") == 200
    assert (await chat(host, ADA)).status_code == 200


async def test_a_removal_names_the_keys_whose_working_secret_the_person_has_seen(host):
    await create(host, ROOT, "app")
    await create(host, LEA)
    await order(host, LEA, "app", "rotate")
    await order(host, ROOT, "app", "rotate", overlap="1h")
    assert "created or rotated them: app." in await remove(host, "Lea")


async def test_a_sign_in_key_keeps_its_files_until_its_person_is_removed(host):
    async def files(who):
        answer = await host.http.get("/v1/files", headers=who)
        return answer.is_success and answer.json()

    await host.http.post("/v1/files", files={"file": ("a.txt", b"x")}, data={"purpose": "user_data"}, headers=ADA)
    await chat(host, ADA)
    [former] = await listed(host, ADA)
    await host.http.delete(f"{API}/keys/{former}", headers=ADA)
    assert len((await files(ADA))["data"]) == 1

    await remove(host, "Ada")
    # The host reports the same groups only once per minute.
    newcomer = signed_in("Ada", "a", "newcomers")
    assert (await eventually(lambda: files(newcomer)))["data"] == []
    assert await spenders(host, newcomer) == {}
    assert await spenders(host, ROOT) == {"Ada": 1}
    assert (await host.http.get(f"{API}/keys/{former}/history", headers=newcomer)).status_code == 404
