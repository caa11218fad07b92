"""The HTTP client of small commands."""

import socket
import threading
from contextlib import contextmanager

import pytest

from host.api import BlockingClient, NoAnswer
from tests.closed_port import CLOSED


@contextmanager
def answering(answer: bytes, listener: socket.socket | None = None):
    """A server for one request. Yields its port, and the list that gets the request."""
    listener = listener or socket.create_server(("127.0.0.1", 0))
    requests = []

    def serve():
        with listener.accept()[0] as wire:
            requests.append(wire.recv(65536))
            wire.sendall(answer)

    thread = threading.Thread(target=serve, daemon=True)
    with listener:
        thread.start()
        yield listener.getsockname()[1], requests
        thread.join()


def test_it_keeps_the_path_of_its_url_and_quotes_what_a_user_has_typed():
    with answering(b"HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n\r\n[1]") as (port, requests):
        assert BlockingClient(f"http://127.0.0.1:{port}/site/").ask("GET", "/a b/ü%2F?x=1") == (200, [1])
    assert requests[0].startswith(b"GET /site/a%20b/%C3%BC%2F?x=1 ")


def test_it_reaches_a_unix_socket(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with answering(b"HTTP/1.1 502 Bad\r\n\r\n<p>", socket.create_server("host.sock", family=socket.AF_UNIX)):
        assert BlockingClient("http://localhost", unix_socket="host.sock").ask("GET", "/") == (502, {"detail": "<p>"})


@pytest.mark.parametrize("rest", [b"content-length: 9\r\n\r\nabc", b"transfer-encoding: chunked\r\n\r\n3\r\nabc\r\n"])
def test_an_answer_that_breaks_off_is_an_error(rest):
    with answering(b"HTTP/1.1 200 OK\r\n" + rest) as (port, _), pytest.raises(NoAnswer) as raised:
        BlockingClient(f"http://127.0.0.1:{port}").ask("GET", "/")
    assert raised.value.was_connected


@pytest.mark.parametrize("url", ["http://{closed}", "{closed}", "http://", "http://[", "http://127.0.0.1:x"])
def test_a_request_that_cannot_leave_says_so(url):
    with pytest.raises(NoAnswer) as raised:
        BlockingClient(url.format(closed=CLOSED)).ask("GET", "/")
    assert not raised.value.was_connected
