"""An administrator lists people, and removes one from all plugins in one step."""

import re

import pytest
import trio
from trio_websocket import ConnectionClosed

from host.testing import running_host
from tests.host.sign_in.kit import ADMIN_TOKEN, open_socket, plugin_file, proxy_sets, signed_in

ROOT = signed_in("Root", "admins")
TOKEN = {"authorization": f"Bearer {ADMIN_TOKEN}"}
KEEPER = """
from host.api import *

class Things(Belongings):
    def __init__(self):
        self.people = {"ada": "Ada <b>", "a/b": ""}
        self.trouble = None
        self.calls = []

    async def holders(self):
        return [Holder(Person(id, name), "1 thing") for id, name in self.people.items()]

    async def remove(self, person_id, successor):
        self.calls.append(successor and successor.id)
        if isinstance(self.trouble, BaseException):
            raise self.trouble
        if self.trouble:
            return self.trouble
        return ["Took a thing."] if self.people.pop(person_id, None) is not None else []

@hookimpl
def quartet_info():
    return PluginInfo(summary="Keeps things.", requires_api="1.7", workers="every")

@hookimpl
def quartet_belongings():
    return Things()
"""


def site(folder, **more):
    plugins = plugin_file(folder, "one", KEEPER) | plugin_file(folder, "two", KEEPER) | more
    return running_host(plugins, data_dir=folder, sets=proxy_sets(folder))


def things_of(host, plugin):
    with host.application.supervisor.service_of(plugin, "quartet_belongings") as things:
        return things


async def remove(host, person_id, who=ROOT, **more):
    return await host.http.post("/-/people/remove", json={"id": person_id, **more}, headers=who)


async def test_a_disabled_plugin_does_its_part_once_when_it_is_enabled(tmp_path):
    async with site(tmp_path, two=plugin_file(tmp_path, "two", KEEPER)["two"] | {"enabled": False}) as host:
        (await remove(host, "ada")).raise_for_status()
    for calls in (["root"], []):
        async with site(tmp_path) as host:
            assert (things_of(host, "one").calls, things_of(host, "two").calls) == ([], calls)


async def test_a_plugin_that_cannot_do_a_missed_removal_serves_nobody(tmp_path):
    async with site(tmp_path) as host:
        (await remove(host, "ada")).raise_for_status()
    failing = plugin_file(tmp_path, "three", KEEPER.replace("self.trouble = None", "self.trouble = OSError('away')"))
    async with site(tmp_path, **failing) as host:
        assert "away" in host.application.supervisor.units["three"].last_failure
        assert (await host.http.get("/readyz?plugin=three")).status_code == 503


async def test_a_removal_reaches_every_plugin_and_closes_the_persons_sockets(tmp_path):
    async with site(tmp_path, **plugin_file(tmp_path)) as host:
        listed = (await host.http.get("/-/people.json", headers=TOKEN)).json()["people"]
        assert [(each["id"], each["name"], len(each["holds"])) for each in listed] == [
            ("a/b", "a/b", 2),
            ("ada", "Ada <b>", 2),
        ]
        assert "Ada &lt;b&gt;" in (await host.http.get("/-/people", headers=ROOT)).text
        assert 'href="/-/people"' in (await host.http.get("/-/plugins", headers=ROOT)).text
        async with open_socket(host, "/who/socket", signed_in("Ada")) as socket:
            await socket.get_message()
            answer = (await remove(host, "ada")).raise_for_status().json()
            with trio.fail_after(5), pytest.raises(ConnectionClosed):
                await socket.get_message()
        assert [each["plugin"] for each in answer["notes"]] == ["host", "one", "two"]
        assert "can sign in again" in answer["reminder"]
        (await remove(host, "a/b", TOKEN)).raise_for_status()
        assert things_of(host, "two").calls == ["root", None]


async def test_a_plugin_that_signs_people_in_comes_first(tmp_path):
    finder = "@hookimpl\ndef quartet_person():\n    async def find(request): ...\n    return find\n"
    async with site(tmp_path, **plugin_file(tmp_path, "sessions", KEEPER + finder)) as host:
        notes = (await remove(host, "ada")).json()["notes"]
        assert [each["plugin"] for each in notes] == ["sessions", "host", "one", "two"]


async def test_a_refused_removal_changes_nothing(tmp_path):
    async with site(tmp_path) as host:
        for answer, status, named in (
            (await remove(host, "eve"), 404, "person with the id 'eve'"),
            (await remove(host, "ada", successor="eve"), 404, "successor with the id 'eve'"),
            (await remove(host, "ada", successor="ada"), 422, "'ada' is the person to remove"),
            (await remove(host, "ada", successor=""), 422, "successor"),
            (await remove(host, "ada", boards_to="a/b"), 422, "boards_to"),
            (await remove(host, "ada", signed_in("Ben")), 401, "admin token"),
            (await host.http.get("/-/people.json", headers=signed_in("Ben")), 401, "admin token"),
        ):
            assert answer.status_code == status
            assert named in answer.text
        assert "Ada" not in (await host.http.get("/-/people", headers=signed_in("Ben"))).text
        assert things_of(host, "one").calls == []


async def test_administrators_who_remove_themselves_are_not_their_own_successors(tmp_path):
    async with site(tmp_path) as host:
        (await remove(host, "ada", signed_in("Ada", "admins"))).raise_for_status()
        assert things_of(host, "one").calls == [None]


@pytest.mark.parametrize("trouble", [RuntimeError("broken"), SystemExit(1), "no list"])
async def test_a_plugin_that_fails_is_named_and_a_repetition_finishes(tmp_path, trouble):
    async with site(tmp_path) as host:
        things_of(host, "one").trouble = trouble
        answer = await remove(host, "ada")
        assert answer.status_code == 503
        assert [each["plugin"] for each in answer.json()["not_done"]] == ["one"]
        assert "ada" not in things_of(host, "two").people
        things_of(host, "one").trouble = None
        (await remove(host, "ada")).raise_for_status()
        assert "ada" not in things_of(host, "one").people


async def test_a_plugin_that_is_down_or_not_loaded_is_never_reported_as_done(tmp_path):
    async with site(tmp_path, **plugin_file(tmp_path, "unloaded", "import nothing_of_this_name")) as host:
        await host.application.supervisor.stop(["one"])
        listing = (await host.http.get("/-/people.json", headers=ROOT)).json()
        assert [each["plugin"] for each in listing["not_asked"]] == ["unloaded", "one"]
        answer = await remove(host, "ada")
        assert answer.status_code == 503
        assert answer.json()["not_done"] == listing["not_asked"]
        # The person may still have something in these plugins, so the id is not refused as unknown.
        assert (await remove(host, "ada")).status_code == 503


async def test_a_site_without_a_sign_in_has_no_link_to_the_page(tmp_path):
    async with running_host({}, data_dir=tmp_path) as host:
        assert 'href="/-/people"' not in (await host.http.get("/-/plugins")).text


async def test_the_page_shows_a_hundred_people_at_a_time_and_the_api_all(tmp_path):
    async def shown(**query):
        html = (await host.http.get("/-/people", params=query, headers=ROOT)).raise_for_status().text
        return re.findall(r'data-remove="([^"]+)"', html), re.findall(r'href="([^"]+)" rel="next"', html)

    async with site(tmp_path) as host:
        ids = [f"p{number:03}" for number in range(250)]
        things_of(host, "one").people = {each: f"Straße & {each}" for each in ids}
        things_of(host, "two").people = {}
        assert await shown(q="STRASSE &") == (ids[:100], ["/-/people?q=STRASSE+%26&amp;page=2"])
        assert await shown(page=3) == await shown(page=4) == (ids[200:], [])
        assert await shown(q="p24") == (ids[240:], [])
        assert (await host.http.get("/-/people?page=0", headers=ROOT)).status_code == 422
        assert len((await host.http.get("/-/people.json", headers=TOKEN)).json()["people"]) == 250
