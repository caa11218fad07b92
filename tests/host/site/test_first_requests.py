"""What the first request for a page must compute, it computes once, and beside the event loop."""

import threading

import trio
from jinja2 import Environment

from host.site import routes
from host.testing import running_host


def record_threads(monkeypatch, owner, name):
    """Each call's arguments, and whether it ran in the loop's thread."""
    calls = []
    function = getattr(owner, name)

    def recording(*arguments, **named):
        calls.append((arguments, threading.current_thread() is threading.main_thread()))
        return function(*arguments, **named)

    monkeypatch.setattr(owner, name, recording)
    return calls


async def test_the_api_description_is_made_once_in_a_thread(tmp_path, monkeypatch):
    async with running_host({}, data_dir=tmp_path) as host:
        calls = record_threads(monkeypatch, routes, "openapi_document")
        async with trio.open_nursery() as nursery:
            for _ in range(5):
                nursery.start_soon(host.http.get, "/openapi.json")
    assert [is_on_loop for _, is_on_loop in calls] == [False]


async def test_an_article_is_compiled_in_a_thread(tmp_path, monkeypatch):
    async with running_host({}, data_dir=tmp_path) as host:
        calls = record_threads(monkeypatch, Environment, "get_template")
        (await host.http.get("/writing/trio-host", headers={"accept": "text/html"})).raise_for_status()
    first = next(is_on_loop for arguments, is_on_loop in calls if arguments[1] == "trio-host.html")
    assert not first
