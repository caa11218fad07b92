"""A real SMTP server on loopback, with STARTTLS and a password."""

import asyncio
import email
import math
import ssl
import threading
from email import policy

import trustme
from aiosmtpd.smtp import AuthResult

from tests.ports import free_port
from tests.servers.smtp import Controller


class MailServer:
    """Keeps what it is sent. `refusals` are the replies to the next recipients. It takes `limit` e-mails."""

    def __init__(self):
        self.taken, self.refusals, self.recipients = [], [], []
        self.limit, self.over_limit = math.inf, 0
        self.password, self.receipts, self.may_answer = "office", [], threading.Event()
        self.may_answer.set()

    async def handle_RCPT(self, server, session, envelope, address, options):
        if self.refusals:
            return self.refusals.pop(0)
        self.recipients.append(address)
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        if len(self.taken) >= self.limit:
            self.over_limit += 1
            return "550 5.4.5 Daily user sending limit exceeded."
        self.taken.append(email.message_from_bytes(envelope.content, policy=policy.default))
        await asyncio.to_thread(self.may_answer.wait, 60)
        return self.receipts.pop(0) if self.receipts else "250 OK"


def serve_mail(monkeypatch, tmp_path):
    authority = trustme.CA()
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    authority.issue_cert("localhost").configure_cert(context)
    handler, port = MailServer(), free_port()

    def check(server, session, envelope, mechanism, login):
        return AuthResult(success=(login.login, login.password) == (b"box", handler.password.encode()), handled=False)

    controller = Controller(
        handler,
        "127.0.0.1",
        port,
        tls_context=context,
        require_starttls=True,
        authenticator=check,
        auth_required=True,
        ready_timeout=60,
    )
    controller.start()
    handler.address = f"localhost:{port}"
    yield handler
    controller.stop()
