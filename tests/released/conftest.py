"""Servers that the hosts of several formats need."""

import pytest

from tests.plugins.frontrow.mail_server import MailServer
from tests.ports import free_port
from tests.servers.smtp import Controller


@pytest.fixture(scope="module")
def mail():
    server = Controller(MailServer(), "127.0.0.1", free_port(), ready_timeout=60)
    server.start()
    yield server
    server.stop()
