"""Who may draw in a room, under which name and how much; and the images that it keeps."""

import secrets

import pytest
import trio

from plugins.liveboard.api.images import image_type
from plugins.liveboard.api.session import SITES_MAX
from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.errors import Refusal
from tests.plugins.liveboard.conftest import Client, stroke
from tests.plugins.liveboard.open_rooms import host, open_host

__all__ = ["host"]


async def test_site_belongs_to_whoever_drew_its_token(host) -> None:
    owner, thief = Client(), Client()
    thief.site = owner.site
    async with owner.connected(host.url, "room"):
        await owner.draw()
        await owner.saved()
    async with thief.connected(host.url, "room"):
        assert (await thief.expect(f.Bye)).reason == f.ByeReason.SITE_TAKEN


async def test_duplicated_tab_takes_over_and_the_older_is_told(host) -> None:
    older, newer = Client(), Client()
    newer.site, newer.token = older.site, older.token
    async with older.connected(host.url, "room"), newer.connected(host.url, "room"):
        assert (await older.expect(f.Bye)).reason == f.ByeReason.TAKEN_OVER


async def test_earlier_page_is_finished_by_claiming_its_site(host) -> None:
    before, after = Client(), Client()
    left = before.make(stroke(5))
    async with after.connected(host.url, "room"):
        await after.send(f.Offer((left.data,)))
        assert (await after.expect(f.Refused)).reason == Refusal.SITE
        await after.send(f.Claim(before.site, before.token))
        await after.send(f.Offer((left.data,)))
        await after.has(1)
        await after.send(f.Claim(before.site, secrets.token_bytes(16)))
        assert (await after.expect(f.Refused)).reason == Refusal.SITE


async def test_sites_that_one_client_may_claim_are_bounded(host) -> None:
    client = Client()
    async with client.connected(host.url, "room"):
        for _ in range(SITES_MAX):
            await client.send(f.Claim(secrets.token_bytes(8), secrets.token_bytes(16)))
        assert (await client.expect(f.Bye)).reason == f.ByeReason.PROTOCOL


async def test_links_decide_who_may_draw(host) -> None:
    made = (await host.http.post("/api/liveboard/rooms", json={"title": "Ours", "password": "pass"})).json()
    room, edit, view = made["room"], made["edit_key"], made["view_key"]
    for key, password, reason in (("", "pass", 2), ("x", "pass", 2), (edit, "", 3), (edit, "wrong", 3)):
        client = Client()
        async with client.connected(host.url, room, key=key, password=password):
            assert (await client.expect(f.Bye)).reason == reason
    editor, viewer = Client(), Client()
    async with (
        editor.connected(host.url, room, key=edit, password="pass"),
        viewer.connected(host.url, room, key=view, password="pass"),
    ):
        assert editor.welcome is not None
        assert viewer.welcome is not None
        assert (editor.welcome.role, viewer.welcome.role, editor.welcome.title) == (f.EDIT, f.VIEW, "Ours")
        await viewer.draw()
        assert (await viewer.expect(f.Refused)).reason == Refusal.FORBIDDEN
        await editor.draw()
        await viewer.has(1)
    listed = (await host.http.get("/api/liveboard/rooms")).json()["rooms"]
    assert room not in [each["room"] for each in listed]
    headers = {"x-liveboard-key": view, "x-liveboard-password": "pass"}
    assert (await host.http.get(f"/api/liveboard/rooms/{room}", headers=headers)).status_code == 200
    assert (await host.http.get(f"/api/liveboard/rooms/{room}")).status_code == 403


async def test_room_may_forbid_changing_what_others_drew(host) -> None:
    wish = {"access": "open", "others": False}
    room = (await host.http.post("/api/liveboard/rooms", json=wish)).json()["room"]
    one, other = Client(), Client()
    async with one.connected(host.url, room), other.connected(host.url, room):
        (mark,) = await one.draw()
        await other.has(1)
        for body in (
            o.Erase((mark.operation.id,), ((),)),
            o.Move((mark.operation.id,), 1, 1),
            o.Clear(((one.site, 1),)),
        ):
            other.seq = 0
            other.unsaved = []
            await other.draw(body)
            assert (await other.expect(f.Refused)).reason == Refusal.FORBIDDEN
        await one.draw(o.Erase((mark.operation.id,), ((),)))
        await other.has(2)


@pytest.mark.parametrize("name", ["Upper", "a_b", "-x", "a" * 65])
async def test_name_that_no_room_has_is_refused(host, name) -> None:
    client = Client()
    async with client.connected(host.url, name):
        assert (await client.expect(f.Bye)).reason == f.ByeReason.NO_ROOM


async def test_rooms_clients_and_boards_are_limited(postgres_url, redis_url, tmp_path) -> None:
    settings = {"rooms_max": 1, "clients_per_room_max": 1, "operations_max": 2}
    async with open_host(postgres_url, redis_url, tmp_path, **settings) as host:
        client = Client()
        async with client.connected(host.url, "room"):
            for name in ("room", "another"):
                other = Client()
                async with other.connected(host.url, name):
                    assert (await other.expect(f.Bye)).reason == f.ByeReason.FULL
            await client.draw(stroke(1), stroke(2), stroke(3))
            refused = await client.expect(f.Refused)
            assert (refused.seq, refused.reason, refused.detail) == (3, Refusal.BOARD_FULL, 2)
        assert (await host.http.post("/api/liveboard/rooms", json={})).status_code == 503


async def test_client_that_is_too_fast_waits_and_loses_nothing(postgres_url, redis_url, tmp_path) -> None:
    settings = {"operations_per_s": 200, "operations_burst": 1}
    async with open_host(postgres_url, redis_url, tmp_path, **settings) as host:
        client = Client()
        async with client.connected(host.url, "room"):
            started = trio.current_time()
            for x in range(20):
                await client.draw(stroke(x))
            await client.saved()
            assert trio.current_time() - started > 0.08


async def test_image_is_kept_by_its_hash_and_bounded(postgres_url, redis_url, tmp_path) -> None:
    settings = {"image_bytes_max": 100, "images_bytes_max": 150}
    async with open_host(postgres_url, redis_url, tmp_path, **settings) as host:
        made = (await host.http.post("/api/liveboard/rooms", json={"access": "open"})).json()
        path = f"/api/liveboard/rooms/{made['room']}/images"
        png = {"content-type": "image/png"}
        file = b"\x89PNG\r\n\x1a\n" + bytes(80)
        answer = await host.http.post(path, content=file, headers=png)
        assert answer.status_code == 201
        assert (await host.http.post(path, content=file, headers=png)).status_code == 201
        shown = await host.http.get(answer.json()["url"])
        assert (shown.content, shown.headers["content-type"]) == (file, "image/png")
        assert shown.headers["cache-control"] == "private, max-age=31536000, immutable"
        assert shown.headers["x-content-type-options"] == "nosniff"
        assert shown.headers["content-security-policy"].startswith("default-src 'none'; sandbox")
        assert (await host.http.post(path, content=file[:80] + b"x", headers=png)).status_code == 413
        assert (await host.http.post(path, content=file + bytes(20), headers=png)).status_code == 413
        assert (await host.http.post(path, content=b"<script>", headers=png)).status_code == 415
        assert (await host.http.post(path, content=b"GIF89a" + bytes(8), headers=png)).status_code == 415
        assert (await host.http.get(path + "/00")).status_code == 404
        here = (await host.http.get("/api/liveboard/figures")).json()["here"]
        assert (here["images_kept"], here["image_bytes"], here["images_refused"]) == (2, 2 * len(file), 3)


@pytest.mark.parametrize(
    ("data", "kind"),
    [
        (b"\x89PNG\r\n\x1a\n....", "image/png"),
        (b"\xff\xd8\xff\xe0", "image/jpeg"),
        (b"GIF87a", "image/gif"),
        (b"RIFF\x10\x00\x00\x00WEBPVP8 ", "image/webp"),
        (b"RIFF\x10\x00\x00\x00WAVEfmt ", None),
        (b"<svg xmlns='http://www.w3.org/2000/svg'/>", None),
        (b"", None),
    ],
    ids=str,
)
def test_image_is_known_by_its_first_bytes(data, kind) -> None:
    assert image_type(data) == kind
