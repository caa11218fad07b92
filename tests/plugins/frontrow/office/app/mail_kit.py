"""Fixtures for an office with a mail server."""

import pytest

from host.api import Secret
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.mail_server import serve_mail
from tests.waiting import eventually

IS_QUIET = """SELECT NOT EXISTS (SELECT FROM frontrow.mails WHERE state = 'due'
    UNION ALL SELECT FROM frontrow.outbox WHERE sent_at IS NULL
    UNION ALL SELECT FROM frontrow.orders WHERE state = 'refunding')"""


@pytest.fixture
def mail_server(monkeypatch, tmp_path):
    yield from serve_mail(monkeypatch, tmp_path)


@pytest.fixture
async def front_row(mail_server, postgres_url, redis_url, tmp_path):
    mail = {"mail_server": mail_server.address, "mail_from": "tickets@example.org", "mail_username": "box"}
    async with open_front_row(postgres_url, redis_url, tmp_path, mail_password=Secret("office"), **mail) as opened:
        yield opened
        # The server leaks the socket of an e-mail that is under way when it stops.
        await eventually(lambda: opened.ctx.postgres.fetch_value(IS_QUIET))
