"""An outage of Postgres or Redis takes two lines of the log, and visitors never read the server's error."""

import io
import json
import logging

import pytest
import structlog

from host.api import OutageLog, OutcomeUnknown, Postgres, Redis, ServiceUnavailable, problem_from
from host.services import logs


@pytest.fixture
def log_and_lines():
    stream, handler = io.StringIO(), logging.StreamHandler()
    handler.setStream(stream)
    handler.setFormatter(structlog.stdlib.ProcessorFormatter(processor=structlog.processors.JSONRenderer(default=str)))
    handler.addFilter(logs._Outages())
    logger = logging.Logger("outages")
    logger.addHandler(handler)
    wrap = [structlog.stdlib.ProcessorFormatter.wrap_for_formatter]
    log = structlog.stdlib.BoundLogger(logger, wrap, {})
    return log, lambda: [json.loads(line)["event"] for line in stream.getvalue().splitlines()]


@pytest.fixture(params=["Postgres", "Redis"])
async def refusal(request, tmp_path):
    """A server's name, and the real error of its client when nothing listens."""
    postgres, redis = Postgres(f"host={tmp_path}", name="shop"), Redis(f"unix://{tmp_path}/redis.sock", name="shop")
    with pytest.raises(ServiceUnavailable) as caught:
        await (postgres.execute("SELECT 1") if request.param == "Postgres" else redis.get("key"))
    return request.param, caught.value


async def test_an_outage_logs_its_beginning_and_its_end(log_and_lines, refusal):
    (log, lines), (server, error) = log_and_lines, refusal
    tasks = [OutageLog(log, f"task {number} waits") for number in range(3)]
    for _ in range(2):
        for task in tasks:
            task.failed(error)
        for plugin in "ab":
            log.warning("health check changed", plugin=plugin, check="server", error=str(error))
        tasks[0].recovered()
        log.warning("a provider is slow", error="no answer")
        for plugin in "ab":
            log.info("health check changed", plugin=plugin, check="server", error=None)
        for task in tasks:
            task.recovered()
    assert lines() == [f"calls to {server} fail", "a provider is slow", f"calls to {server} work again"] * 2


async def test_an_outage_without_an_end_hides_warnings_only_for_a_while(log_and_lines, refusal, monkeypatch):
    log, lines = log_and_lines
    for now_s in (1, 2, 100):
        monkeypatch.setattr(logs, "monotonic", lambda now_s=now_s: now_s)
        log.warning("jobs wait", reason=str(refusal[1]))
    assert len(lines()) == 2


async def test_visitors_read_the_name_of_the_server_and_a_plugins_own_words(refusal):
    server, error = refusal
    assert problem_from(error).detail == f"{server} cannot do this now; try again later"
    assert problem_from(OutcomeUnknown(f"no sale: {error}")).detail.startswith(f"{server} did not answer")
    assert problem_from(ServiceUnavailable("the shop is starting")).detail == "the shop is starting"
