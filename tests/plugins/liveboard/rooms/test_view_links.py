"""A view link gets the board as it is, and nothing that was deleted."""

import json
from random import Random

import pytest
import trio

from host.testing import running_host
from plugins.liveboard.certificates import verify
from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.core import redaction as redacting
from plugins.liveboard.core.codec import encode_operation
from plugins.liveboard.core.compaction import pruning
from plugins.liveboard.core.ids import STAND_IN_SITE
from plugins.liveboard.core.ledger import Ledger
from plugins.liveboard.core.opset import entry_of
from plugins.liveboard.core.picture import Picture
from plugins.liveboard.core.redaction import GrowingRedaction, redaction_of
from plugins.liveboard.simulation.authors import random_board
from plugins.liveboard.simulation.editors import Placer
from tests.examples import seeds
from tests.plugins.liveboard.conftest import STYLE, Client
from tests.plugins.liveboard.open_rooms import open_host, service_of
from tests.plugins.liveboard.rooms.kit import words
from tests.plugins.liveboard.vectors.make import boards_with_stand_ins, entries_of

SHOWN = ["pay is  euros", "kept, typed"]


@pytest.fixture
async def host(postgres_url, redis_url, tmp_path):
    settings = {"liveboard": {"chunk_bytes": 1024}}
    async with running_host(settings, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path) as opened:
        yield opened


@pytest.fixture
async def room(host):
    return (await host.http.post("/api/liveboard/rooms", json={})).json()


def note(text):
    return o.Text("note", STYLE, 0, 0, 0, 1600, text)


async def make(client, body):
    (entry,) = await client.draw(body)
    return entry.operation.id


async def write_and_delete(client):
    """Every way to delete. All deleted texts hold the word SECRET."""
    await make(client, note("SECRET cleared"))
    await client.draw(o.Clear(((client.site, client.seq),)))
    erased = await make(client, note("SECRET erased"))
    await client.draw(p.Write((erased,), (), (p.Insert(*erased, 0, "SECRET typed into it"),)))
    await client.draw(p.Attach((erased,), "comment", json.dumps({"id": "0", "person": "a", "text": "SECRET on it"})))
    await client.draw(o.Erase((erased,), ((),)))
    undone = await make(client, note("SECRET undone"))
    await client.draw(o.Visibility(False, (undone.seq,)))
    cut = await make(client, note("pay is SECRET euros"))
    await client.draw(p.Write((cut,), (p.Letters(*cut, 7, 6),), ()))
    kept = await make(client, note("kept"))
    typed = await make(client, p.Write((kept,), (), (p.Insert(*kept, 4, ", 🙂SECRET"),)))
    await client.draw(p.Write((kept,), (p.Letters(*typed, 2, 7),), (p.Insert(*typed, 9, "typed"),)))
    taken_back = await make(client, p.Write((kept,), (), (p.Insert(*kept, 0, "SECRET taken back"),)))
    await client.draw(o.Visibility(False, (taken_back.seq,)))
    for key, values in (
        ("comment", [{"id": "1", "person": "a", "text": "SECRET comment"}, {"id": "1", "person": "a"}]),
        ("comment", [{"id": "2", "person": "a", "text": "open comment"}]),
        ("link", [{"url": "https://example.com/SECRET"}, {}]),
    ):
        await client.draw(*(p.Attach((kept,), key, json.dumps(value)) for value in values))
    # One link for two marks, then gone from each in its own way.
    await client.draw(p.Attach((erased, cut), "link", json.dumps({"url": "https://example.com/SECRET"})))
    await client.draw(p.Attach((cut,), "link", "{}"))
    await client.saved()


def received(client):
    return b"".join(entry.data for entry in client.board)


async def test_viewer_gets_no_deleted_text_and_the_same_words_and_digest(host, room):
    editor, viewer = Client(), Client()
    async with editor.connected(host.url, room["room"], key=room["edit_key"]):
        await write_and_delete(editor)
        async with viewer.connected(host.url, room["room"], key=room["view_key"]):
            await viewer.until(lambda: words(viewer) == SHOWN)
            await editor.has(viewer.rev)
            await viewer.has(editor.rev)
            assert viewer.board.digest == editor.board.digest
    assert b"SECRET" not in received(viewer)
    assert b"open comment" in received(viewer)


async def test_viewer_that_returns_gets_nothing_of_what_came_and_went_meanwhile(host, room):
    editor, viewer = Client(), Client()
    async with editor.connected(host.url, room["room"], key=room["edit_key"]):
        for _ in range(3):
            await write_and_delete(editor)
            async with viewer.connected(host.url, room["room"], key=room["view_key"]):
                assert words(viewer) == SHOWN
                assert (viewer.rev, viewer.board.digest) == (editor.rev, editor.board.digest)
    assert b"SECRET" not in received(viewer)


async def test_viewer_whose_board_is_unknown_gets_no_deleted_text_by_a_resync(host, room):
    editor, viewer = Client(), Client()
    viewer.rev = 1
    async with editor.connected(host.url, room["room"], key=room["edit_key"]):
        erased = await make(editor, note("SECRET"))
        await editor.draw(o.Erase((erased,), ((),)))
        await editor.saved()
        async with viewer.connected(host.url, room["room"], key=room["view_key"]):
            assert viewer.welcome.resync
            assert viewer.board.root == editor.board.root
    assert b"SECRET" not in received(viewer)


async def test_stored_stand_ins_of_an_earlier_text_do_not_reach_a_viewer(host, room):
    id = o.OpId(b"author 1", 1)
    typed = o.OpId(id.site, 2)
    stored = [
        o.Operation(*id, 1, note("a ")),
        o.Operation(*typed, 2, p.Write((id,), (), (p.Insert(*id, 2, "SECRET"),))),
        o.Operation(STAND_IN_SITE, 1, 1, note("a SECRET")),
        o.Operation(STAND_IN_SITE, 2, 3, p.StandIn(((1, id),))),
        o.Operation(STAND_IN_SITE, 3, 3, o.Erase((id,), ((),))),
        o.Operation(id.site, 3, 4, p.Write((id,), (p.Letters(*typed, 0, 6),), ())),
    ]
    entries = [entry_of(encode_operation(operation)) for operation in stored]
    assert await service_of(host).store.append(room["room"], 0, entries)
    async with Client().connected(host.url, room["room"], key=room["view_key"]) as viewer:
        assert words(viewer) == ["a "]
        assert b"SECRET" not in received(viewer)


async def test_viewers_certificate_verifies_and_holds_no_deleted_text(host, room):
    editor = Client()
    async with editor.connected(host.url, room["room"], key=room["edit_key"]):
        await write_and_delete(editor)
    path = f"/api/liveboard/rooms/{room['room']}/certificate"
    for key, has_secrets in ((room["view_key"], False), (room["edit_key"], True)):
        answer = await host.http.get(path, headers={"x-liveboard-key": key})
        assert verify(answer.json())["digest"] == editor.board.digest.hex()
        assert (b"SECRET".hex() in answer.text) is has_secrets


async def test_board_without_deletions_reaches_a_viewer_unchanged(host, room):
    editor, viewer = Client(), Client()
    async with editor.connected(host.url, room["room"], key=room["edit_key"]):
        id = await make(editor, note("a"))
        lead_in = p.Letters(editor.site, editor.seq + 1, 0, 8)
        await editor.draw(p.Write((id,), (lead_in,), (p.Insert(*id, 1, "12345678b"),)), *[note("x" * 300)] * 10)
        await editor.saved()
        async with viewer.connected(host.url, room["room"], key=room["view_key"]):
            assert not viewer.welcome.resync
            assert received(viewer) == received(editor)
            await viewer.send(f.Ping(1))
            await viewer.expect(f.Pong)


@pytest.mark.parametrize("seed", seeds(40))
def test_redaction_changes_nothing_that_shows(seed):
    entries = random_board(seed, Random(seed).randint(20, 120), author_of=Placer)
    redaction = redaction_of([entry.data for entry in entries])
    whole, redacted = Picture(), Picture()
    for rev, entry in enumerate(entries, 1):
        whole.add(entry.operation)
        if rev not in redaction.pruned:
            redacted.add(entry_of(redaction.blanked.get(rev, entry.data)).operation)
    assert redacted.digest() == whole.digest()


@pytest.mark.parametrize("seed", seeds(60))
def test_growing_redaction_is_that_of_the_whole_board(seed):
    random = Random(seed)
    entries = random_board(seed, 120, author_of=Placer)
    if seed % 3 == 1:
        entries = entries_of(random.choice(boards_with_stand_ins()))
    board, growing = Ledger(), GrowingRedaction()

    def datas():
        return [board.data(rev) for rev in range(1, len(board) + 1)]

    for entry in entries:
        board.append(entry)
        if random.random() < 0.4:
            rev = random.randint(growing.last.rev, len(board))
            growing.extend(board, rev)
            assert growing.last == redaction_of(datas()[:rev])
    for entry in pruning(datas(), set(board.versions)):
        board.replace_pruned(entry)
    growing.extend(board, len(board))
    whole = redaction_of(datas())
    assert growing.last.blanked == whole.blanked
    assert growing.last.pruned >= whole.pruned


async def test_viewers_of_a_busy_board_cost_only_what_has_changed(host, room, monkeypatch):
    decoded = []
    decode = redacting.decode_operation
    monkeypatch.setattr(redacting, "decode_operation", lambda data: decoded.append(data) or decode(data))
    editor = Client()
    async with editor.connected(host.url, room["room"], key=room["edit_key"]):
        notes = await editor.draw(*[note("a SECRET")] * 200)
        for entry in notes[:10]:
            id = entry.operation.id
            await editor.draw(p.Write((id,), (p.Letters(*id, 2, 6),), ()))
            await editor.saved()
            async with Client().connected(host.url, room["room"], key=room["view_key"]) as viewer:
                assert b"SECRET" not in viewer.board.get(id).data
    assert len(decoded) < 250


@pytest.mark.slow
async def test_viewers_who_arrive_together_do_not_overfill_a_room(postgres_url, redis_url, tmp_path):
    async with open_host(postgres_url, redis_url, tmp_path, clients_per_room_max=3) as host:
        room = (await host.http.post("/api/liveboard/rooms", json={})).json()
        viewers = [Client() for _ in range(12)]
        answered = []

        async def view(viewer):
            async with viewer.connected(host.url, room["room"], key=room["view_key"]):
                answered.append(viewer)
                if len(answered) == len(viewers):
                    nursery.cancel_scope.cancel()
                await trio.sleep_forever()

        async with Client().connected(host.url, room["room"], key=room["edit_key"]) as editor:
            await editor.draw(*[note("a")] * 2000)
            await editor.saved()
            async with trio.open_nursery() as nursery:
                for viewer in viewers:
                    nursery.start_soon(view, viewer)
        assert sum(viewer.is_synced for viewer in viewers) == 2


async def test_viewer_with_an_editors_site_leaves_that_editor_connected(host, room):
    editor, viewer = Client(), Client()
    viewer.site = editor.site
    async with (
        editor.connected(host.url, room["room"], key=room["edit_key"]),
        viewer.connected(host.url, room["room"], key=room["view_key"]),
    ):
        await editor.draw()
        await editor.until(lambda: not editor.unsaved or (editor.inbox and isinstance(editor.inbox[-1], f.Bye)))
        assert not editor.unsaved
