"""A short soak, and that what it looks for is found."""

from dataclasses import replace
from functools import partial
from random import Random
from types import SimpleNamespace

import httpx
import pytest
import trio

from host.api import TrioTransport
from plugins.raft.sim.history import OPEN_US
from quartet_raft.core.kv import Operation
from tests.soak.__main__ import run
from tests.soak.health import Idle, Sample, slope_mib_per_min
from tests.soak.lab_users import LabUser
from tests.soak.report import page_of
from tests.soak.run import Plan
from tests.soak.visitors import Tally

SECONDS = 12
SEED = 1


@pytest.mark.chaos
@pytest.mark.timeout(600)
# Who leaves in the middle of an answer leaves httpx's generators to the collector. The host is another process.
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning", "ignore::ResourceWarning")
@pytest.mark.long
def test_every_promise_holds_while_everything_is_broken() -> None:
    outcome = run(Plan(SECONDS, kills=1), SEED)
    assert outcome.problems == []
    assert outcome.kills == 1
    checked = ("orders confirmed", "strokes", "streams whole", "commands of the lab", "boards compared")
    for name in (*checked, "budgets: answered"):
        assert outcome.counts.get(name), f"nothing was checked: {name}"
    assert "every promise held" in page_of(outcome)
    assert "own checks | **failed** |" in page_of(replace(outcome, problems=["lab: a key is not linearizable"]))


def test_the_slope_is_that_of_most_samples() -> None:
    flat = [Sample(float(at), 1, 100.0 + (at == 7) * 50) for at in range(60)]
    assert slope_mib_per_min(flat) == 0
    assert slope_mib_per_min([Sample(float(at), 1, 100 + at / 60) for at in range(60)]) == pytest.approx(1)


def test_what_is_left_over_is_told() -> None:
    before = Idle(tasks=10, files=20, connections=1)
    assert Idle(10, 15, 1).exceeds(before) == []
    assert Idle(11, 20, 1).exceeds(before) == ["tasks: 11 now, 10 before"]


@pytest.mark.parametrize(("method", "value"), [("PUT", "1"), ("DELETE", None)])
async def test_a_command_whose_answer_is_lost_is_sent_once_and_stays_open(method, value, nursery):
    heard = []

    async def die_before_answering_a_write(stream):
        while (data := await stream.receive_some()).startswith(b"GET"):
            await stream.send_all(b"HTTP/1.1 204 No Content\r\n\r\n")
        while b"chunked" in data and not data.endswith(b"\r\n0\r\n\r\n"):
            data += await stream.receive_some()
        heard.append(data.split()[0].decode())

    (listener,) = await nursery.start(partial(trio.serve_tcp, die_before_answering_a_write, 0, host="127.0.0.1"))
    url, history = f"http://127.0.0.1:{listener.socket.getsockname()[1]}", []
    async with httpx.AsyncClient(base_url=url, transport=TrioTransport()) as http:
        await http.get("/")
        user = LabUser(SimpleNamespace(http=http, lab_life=1), Tally(), Random(0), history, 0)
        with pytest.raises(httpx.TransportError):
            await user._do(Operation(method.lower(), b"key"), method, "key", value)
    assert heard == [method]
    assert [seen.returned_us for seen in history] == [OPEN_US]
