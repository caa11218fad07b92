"""The tests' own mail server."""

import smtplib
import socket
from contextlib import closing, contextmanager

from tests.plugins.frontrow.mail_server import serve_mail


def test_a_stop_closes_a_tls_connection_that_is_still_open(monkeypatch, tmp_path):
    with contextmanager(serve_mail)(monkeypatch, tmp_path) as server:
        host, port = server.address.split(":")
        client = smtplib.SMTP(host, int(port), timeout=10)
        client.starttls()
        client.noop()
    with closing(client):
        client.sock.shutdown(socket.SHUT_WR)  # From here on, the socket reads without TLS.
        client.sock.recv(4096)
        assert client.sock.recv(4096) == b""
