"""Rooms over a real host, Postgres and Redis: what is acknowledged is saved, and everybody has the same board."""

import contextlib
import secrets

import pytest
import trio

from plugins.liveboard.api import room_routes
from plugins.liveboard.certificates import verify
from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.admission import LAMPORT_JUMP_MAX
from plugins.liveboard.core.codec import encode_operation
from plugins.liveboard.core.digests import MerkleTree
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.opset import entry_of
from tests.plugins.liveboard.conftest import Client, stroke
from tests.plugins.liveboard.open_rooms import host, open_host, row_count

__all__ = ["host"]


async def test_strokes_of_several_come_out_equal_everywhere(host, monkeypatch) -> None:
    monkeypatch.setattr("plugins.liveboard.rooms.room.BUSY_MOVERS", 1)
    people = [Client(f"person {number}") for number in range(4)]
    async with contextlib.AsyncExitStack() as stack:
        for person in people:
            await stack.enter_async_context(person.connected(host.url, "studio"))
        # This move makes the room busy.
        await people[0].send(f.Presence(b"here", b""))
        await people[3].expect(f.Moves)
        async with trio.open_nursery() as nursery:
            for at, person in enumerate(people):
                nursery.start_soon(person.draw, *[stroke(at * 100 + x) for x in range(25)])
        for person in people:
            await person.saved()
            await person.has(100)
    assert len({person.board.root for person in people}) == 1
    answer = (await host.http.get("/api/liveboard/rooms/studio")).json()
    assert answer["rev"] == 100
    assert (answer["digest"], answer["root"]) == (people[0].board.digest.hex(), people[0].board.root.hex())


async def test_late_joiner_gets_the_board_in_chunks_and_then_what_follows(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, chunk_bytes=1024) as host:
        first, late = Client(), Client()
        async with first.connected(host.url, "room"):
            await first.draw(*[stroke(x) for x in range(300)])
            await first.saved()
            async with late.connected(host.url, "room"), trio.open_nursery() as nursery:
                nursery.start_soon(first.draw, stroke(1), stroke(2))
                await late.has(302)
        assert late.board.root == first.board.root


async def test_client_resumes_behind_the_revision_it_has(host) -> None:
    writer, other = Client(), Client()
    async with writer.connected(host.url, "room"):
        async with other.connected(host.url, "room"):
            await writer.draw(stroke(1), stroke(2))
            await other.has(2)
        await writer.draw(stroke(3))
        await writer.saved()
        known = len(other.board)
        async with other.connected(host.url, "room"):
            assert (known, len(other.board), other.rev) == (2, 3, 3)
            assert other.welcome is not None
            assert not other.welcome.resync
    assert other.board.root == writer.board.root


async def test_operation_offered_twice_is_saved_once_and_acknowledged_again(host) -> None:
    client = Client()
    async with client.connected(host.url, "room"):
        entries = await client.draw()
        await client.saved()
        client.unsaved = list(entries)
        await client.offer(entries)
        await client.saved()
        assert await row_count(host, "room") == 1


@pytest.mark.parametrize(
    ("make", "reason"),
    [
        (lambda c: o.Operation(c.site, 2, 1, stroke()), Refusal.GAP),
        (lambda c: o.Operation(c.site, 1, LAMPORT_JUMP_MAX + 1, stroke()), Refusal.CLOCK),
        (lambda c: o.Operation(secrets.token_bytes(8), 1, 1, stroke()), Refusal.SITE),
        (lambda c: o.Operation(c.site, 1, 1, o.Pruned(bytes(32))), Refusal.MALFORMED),
    ],
    ids=["gap", "clock", "site", "pruned"],
)
async def test_operation_against_the_rules_is_refused_and_harms_nobody(host, make, reason) -> None:
    client, other = Client(), Client()
    async with client.connected(host.url, "room"), other.connected(host.url, "room"):
        await client.send(f.Offer((encode_operation(make(client)),)))
        refused = await client.expect(f.Refused)
        assert refused.reason == reason
        await client.draw()
        await other.has(1)
    assert other.board.root == client.board.root


async def test_equivocation_is_refused_and_everybody_keeps_the_first(host) -> None:
    client, other = Client(), Client()
    async with client.connected(host.url, "room"), other.connected(host.url, "room"):
        await client.draw(stroke(1))
        await client.saved()
        await client.send(f.Offer((encode_operation(o.Operation(client.site, 1, 1, stroke(2))),)))
        refused = await client.expect(f.Refused)
        assert (refused.seq, refused.reason) == (1, Refusal.EQUIVOCATION)
        await other.has(1)
        assert len(other.board) == 1


@pytest.mark.parametrize("data", [b"", b"\xff", b"\x82\x00\x00", b"\x02\x01\x05hello", b"\x05", bytes(70)], ids=repr)
async def test_malformed_frame_ends_its_own_connection_alone(host, data) -> None:
    client, other = Client(), Client()
    async with other.connected(host.url, "room"):
        async with client.connected(host.url, "room"):
            assert client.socket is not None
            await client.socket.send_message(data)
            bye = await client.expect(f.Bye)
            assert bye.reason == f.ByeReason.PROTOCOL
        await other.draw()
        await other.saved()


async def test_socket_that_says_nothing_is_closed(postgres_url, redis_url, tmp_path) -> None:
    async with (
        open_host(postgres_url, redis_url, tmp_path, hello_timeout="50ms") as host,
        Client().connected_raw(host.url, "room") as socket,
    ):
        bye = f.decode_frame(await socket.get_message())
        assert bye.reason == f.ByeReason.SILENT


async def test_client_that_falls_silent_is_gone_from_the_list(postgres_url, redis_url, tmp_path) -> None:
    settings = {"presence_ttl": "100ms", "people_interval": "10ms"}
    async with open_host(postgres_url, redis_url, tmp_path, **settings) as host:
        silent = Client("silent")
        async with silent.connected(host.url, "room"):
            await silent.until(lambda: silent.names() == {"silent"})
            await silent.until(lambda: silent.names() == set())
            await silent.send(f.Ping(1))
            await silent.until(lambda: silent.names() == {"silent"})


async def test_client_that_is_silent_for_long_is_cut(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, silence_max="200ms") as host:
        silent = Client("silent")
        async with silent.connected(host.url, "room"):
            assert (await silent.expect(f.Bye)).reason == f.ByeReason.SILENT


async def test_presence_reaches_the_others_and_is_forgotten_with_its_client(host) -> None:
    mover, watcher = Client("mover"), Client("watcher")
    async with watcher.connected(host.url, "room"):
        async with mover.connected(host.url, "room"):
            await mover.send(f.Presence(b"here", b"ink 1"))
            await mover.send(f.Presence(b"there", b"ink 2"))
            assert mover.welcome is not None
            number = mover.welcome.person
            await watcher.until(lambda: _last_state(watcher, number) == b"there")
            inks = [
                ink for each in watcher.inbox if isinstance(each, f.Moves) for _, _, inks in each.moves for ink in inks
            ]
            assert inks == [b"ink 1", b"ink 2"]
            await watcher.until(lambda: watcher.names() == {"mover", "watcher"})
        await watcher.until(lambda: watcher.names() == {"watcher"})


async def test_presence_that_comes_too_fast_is_dropped_and_counted(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, presence_per_s=0.001) as host:
        client = Client()
        async with client.connected(host.url, "room"):
            for _ in range(5):
                await client.send(f.Presence(b"here", b""))
            await client.send(f.Ping(1))
            await client.expect(f.Pong)
        assert (await host.http.get("/api/liveboard/figures")).json()["here"]["presence_dropped"] == 5


def _last_state(client: Client, number: int) -> bytes | None:
    states = [
        state for each in client.inbox if isinstance(each, f.Moves) for who, state, _ in each.moves if who == number
    ]
    return states[-1] if states else None


async def test_reports_are_compared_and_told_to_everybody(host) -> None:
    client, other = Client(), Client()
    async with client.connected(host.url, "room"), other.connected(host.url, "room"):
        await client.draw(stroke(1), stroke(2))
        await client.saved()
        await client.send(f.Report(2, client.board.digest))
        await client.send(f.Report(1, client.board.digest))
        assert client.welcome is not None
        wanted = (client.welcome.person, 1, client.board.digest)
        await other.until(lambda: any(isinstance(e, f.Reports) and wanted in e.reports for e in other.inbox))
        answer = (await host.http.get("/api/liveboard/rooms/room")).json()
        assert (answer["checks_passed"], answer["checks_failed"]) == (1, 1)


async def test_first_difference_is_found_over_the_wire(host) -> None:
    client = Client()
    async with client.connected(host.url, "room"):
        await client.draw(*[stroke(x) for x in range(200)])
        await client.saved()
        leaves = list(client.board.tree.leaves)
        leaves[137] = bytes(32)
        await client.send(f.Probe(0, 0))
        top = await client.expect(f.Nodes)
        assert (top.height, top.root) == (8, client.board.root)
        mine, index = MerkleTree(leaves), 0
        for level in range(top.height, 0, -1):
            await client.send(f.Probe(level, index))
            nodes = await client.expect(f.Nodes)
            index = 2 * index + (nodes.left == mine.node(level - 1, 2 * index))
        assert index == 137


async def test_rooms_board_leaves_memory_when_nobody_is_there_and_comes_back(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, room_idle="50ms", poll_interval="20ms") as host:
        client = Client()
        async with client.connected(host.url, "room"):
            await client.draw(stroke(1), stroke(2))
            await client.saved()
        with trio.fail_after(30):
            while (await host.http.get("/api/liveboard/figures")).json()["rooms"]:  # noqa: ASYNC110
                await trio.sleep(0.01)
        again = Client()
        async with again.connected(host.url, "room"):
            assert again.board.root == client.board.root


async def test_certificate_holds_and_is_signed_with_the_key_of_the_room(host, monkeypatch) -> None:
    monkeypatch.setattr(room_routes, "PART_CHARS", 100)
    client = Client()
    async with client.connected(host.url, "room"):
        await client.draw(stroke(1), stroke(2), stroke(3))
        await client.saved()
    answer = await host.http.get("/api/liveboard/rooms/room/certificate")
    assert "content-length" not in answer.headers, "it lies in memory as a whole"
    certificate = answer.json()
    key = (await host.http.get("/api/liveboard/rooms/room")).json()["key"]
    assert verify(certificate, key)["root"] == client.board.root.hex()
    assert [bytes.fromhex(each["receipt"]) for each in certificate["operations"]] == [
        client.receipts[entry_of(bytes.fromhex(each["bytes"])).leaf] for each in certificate["operations"]
    ]


async def test_what_was_relayed_is_counted_across_restarts(postgres_url, redis_url, tmp_path) -> None:
    for number in (1, 2):
        async with open_host(postgres_url, redis_url, tmp_path) as host:
            people = [Client() for _ in range(3)]
            async with contextlib.AsyncExitStack() as stack:
                for person in people:
                    await stack.enter_async_context(person.connected(host.url, f"room-{number}"))
                await people[0].draw(stroke(1), stroke(2))
                for person in people:
                    await person.has(2)
    async with open_host(postgres_url, redis_url, tmp_path) as host:
        with trio.fail_after(30):
            while not (totals := (await host.http.get("/api/liveboard/figures")).json()["totals"]):  # noqa: ASYNC110
                await trio.sleep(0.01)
    assert totals == {"saved": 4, "relayed": 8, "checks_passed": 0, "checks_failed": 0}


async def test_those_who_join_resume_and_are_merged_are_counted(host) -> None:
    client = Client()
    async with client.connected(host.url, "room"):
        await client.draw(stroke(1), stroke(2))
        await client.saved()
    async with client.connected(host.url, "room"):
        pass
    other = Client()
    other.rev = 1
    async with other.connected(host.url, "room"):
        pass
    here = (await host.http.get("/api/liveboard/figures")).json()["here"]
    assert (here["joined"], here["resumed"], here["resynced"]) == (1, 1, 1)


async def test_metrics_are_current_at_each_scrape(host) -> None:
    client = Client()
    async with client.connected(host.url, "room"):
        for saved in (1, 2):
            await client.draw(stroke(saved))
            await client.saved()
            metrics = (await host.http.get("/metrics")).text
            assert f"liveboard_saved_total {saved}.0" in metrics
            assert "liveboard_clients 1.0" in metrics


async def test_proof_holds(host) -> None:
    answer = (await host.http.post("/api/liveboard/proof", json={"seed": 7, "seeds": 5})).json()
    assert (answer["verdict"], answer["converged"]) == ("holds", 5)


async def test_each_proof_is_new_and_its_seed_repeats_it(host) -> None:
    async def prove(**body: int) -> dict[str, object]:
        answer = await host.http.post("/api/liveboard/proof", json={"seeds": 2, **body})
        return answer.raise_for_status().json() | {"elapsed_ms": 0, "sentence": ""}

    first = await prove()
    second = await prove()
    assert first["seed"] != second["seed"]
    assert first["digest"] != second["digest"]
    assert await prove(seed=first["seed"]) == first
    assert (await prove(seed=0))["seed"] == 0


async def test_drain_sends_everybody_away_to_come_back(postgres_url, redis_url, tmp_path) -> None:
    client = Client()
    async with open_host(postgres_url, redis_url, tmp_path) as host, client.connected(host.url, "room"):
        await client.draw()
        await client.saved()
        host.application.stop()
        bye = await client.expect(f.Bye)
        assert bye.reason == f.ByeReason.RESTART
        assert bye.retry_ms > 0


async def test_board_is_pruned_and_stays_the_same_for_everybody(postgres_url, redis_url, tmp_path) -> None:
    settings = {"site_ttl": "100ms", "compact_interval": "50ms"}
    async with open_host(postgres_url, redis_url, tmp_path, **settings) as host:
        gone, here, later = Client(), Client(), Client()
        async with here.connected(host.url, "room"):
            async with gone.connected(host.url, "room"):
                (mark,) = await gone.draw()
                await gone.draw(o.Visibility(False, (1,)))
                await gone.saved()
            await here.draw(stroke(5))
            pruned = await here.expect(f.PrunedFrame)
            (entry,) = (entry_of(data) for data in pruned.operations)
            assert (entry.operation.id, entry.leaf) == (mark.operation.id, mark.leaf)
            async with later.connected(host.url, "room"):
                assert later.board.root == here.board.root
                kept = later.board.get(mark.operation.id)
                assert kept is not None
                assert isinstance(kept.operation.body, o.Pruned)
            async with gone.connected(host.url, "room"):
                await gone.offer([gone.make(stroke(), lamport=1)])
                await gone.saved()
