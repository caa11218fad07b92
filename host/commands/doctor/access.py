"""Checks of how the site is reached: the listener, its certificates, its names and its administrator."""

import errno
import os
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from host.base.addresses import is_url
from host.base.errors import HostError
from host.base.secret import UNGUESSABLE_CHARS
from host.base.tls.renewal import chain_expiry
from host.commands.doctor import enabled_plugins, front_door
from host.commands.doctor.findings import Finding
from host.config.settings import Settings
from host.http.server.certificates import TLS
from host.http.server.engine import bind
from host.sign_in.admin.token import TOKEN_FILE, read_token

# Those who renew certificates do so a month before the end: what is left with less was forgotten.
CERTIFICATE_DAYS_MIN: Final = 14
UNPRIVILEGED_PORT_MIN: Final = 1024
RUNNING: Final = Finding("listener", "ok", "a host runs there")


def check_listener(settings: Settings) -> Iterator[Finding]:
    """Whether a host runs at the listener's address and guards its administration, or else the address is free."""
    answers = front_door.ask(settings)
    if answers is None or front_door.is_foreign(answers):
        yield check_port(settings)
        yield from enabled_plugins.check_host_elsewhere(settings)
    else:
        yield RUNNING
        yield check_front_door(answers)
        yield from enabled_plugins.check_health(settings)


def check_public_url(settings: Settings, url: str) -> Finding:
    """Whether the site answers at `url` and guards its administration there."""
    if not is_url(url):
        return Finding("front door", "failure", "--url is malformed", "write it like https://quartet.example")
    return check_front_door(front_door.ask(settings, url), url)


def check_port(settings: Settings) -> Finding:
    """Whether the listener's address can be taken."""
    host, port = settings.server.host, settings.server.port
    if host.startswith("unix:"):
        folder = Path(host.removeprefix("unix:")).absolute().parent
        if os.path.isdir(folder) and os.access(folder, os.W_OK):
            return Finding("listener", "ok", f"{folder} can hold the socket")
        return Finding("listener", "failure", f"{folder} cannot hold the socket", "make it, for the user of the host")
    try:
        for sock in bind(host, port):
            sock.close()
    except HostError as error:
        if getattr(error.__cause__, "errno", None) == errno.EACCES and port < UNPRIVILEGED_PORT_MIN:
            found = f"this user may not bind port {port}, so the port was not checked"
            mend = "the systemd unit may bind it; without the unit, grant CAP_NET_BIND_SERVICE or set server.port"
            return Finding("listener", "warning", found, mend)
        return Finding("listener", "failure", str(error))
    return Finding("listener", "ok", f"{host} port {port} is free")


def check_certificate(tls: TLS) -> Finding:
    """Whether the chain and its key can be read and belong together, and the whole chain lasts for a while."""
    try:
        tls.check()
        ends = datetime.fromtimestamp(chain_expiry(tls.certfile), UTC)
    except HostError as error:
        return Finding("certificate", "failure", str(error))
    found = f"{tls.certfile} ends on {ends:%Y-%m-%d}"
    days = (ends - datetime.now(UTC)).days
    if days >= CERTIFICATE_DAYS_MIN:
        return Finding("certificate", "ok", found)
    return Finding("certificate", "failure" if days < 0 else "warning", found, "renew it")


def check_admin(settings: Settings) -> Finding:
    """Check that the administrator, and no one else, can administer the site."""
    token = settings.admin.token
    if token is not None and not token.reveal().isprintable():
        found = "the token has a line break or another character that a request cannot carry"
        return Finding("admin", "failure", found, "make a new one: openssl rand -hex 32")
    if token is not None and len(token.reveal()) < UNGUESSABLE_CHARS:
        found = f"the token has fewer than {UNGUESSABLE_CHARS} characters and can be guessed"
        return Finding("admin", "warning", found, "make a long one: openssl rand -hex 32")
    if token is not None:
        return Finding("admin", "ok", "a token is set")
    path = settings.data.dir.absolute() / TOKEN_FILE
    if not os.path.lexists(path):
        return Finding("admin", "ok", f"the first start makes a token in {path}")
    try:
        read_token(settings)
    except HostError as error:
        return Finding("admin", "failure", str(error))
    return Finding("admin", "ok", f"the token is in {path}")


def check_front_door(answers: front_door.Answers | None, url: str = "") -> Finding:
    """Whether the running host makes only those administrators who show the token. `url`: where others reach it."""
    place = url or "this machine"
    if answers is None:
        return Finding(
            "front door", "failure", f"nothing answers at {url}", "start the host and the proxy, or check --url"
        )
    fault = front_door.fault_in(answers)
    if not fault:
        return Finding("front door", "ok", f"asked from {place}: only the admin token opens it")
    mend = "start the host again, and let the proxy pass on Authorization"
    if front_door.is_foreign(answers):
        mend = "start the host, and check --url and the proxy"
    return Finding("front door", "failure", f"asked from {place}: {fault}", mend)


def check_names(settings: Settings) -> Finding:
    """Whether a site that others can reach answers to its own names alone."""
    if settings.server.allowed_hosts:
        return Finding("names", "ok", ", ".join(settings.server.allowed_hosts))
    mend = 'set allowed_hosts = ["the.name.of.the.site"] under [server]'
    if settings.server.is_loopback and settings.server.trusted_proxies:
        found = "none, and what a proxy forwards under the name of the site is answered 421"
        return Finding("names", "warning", found, mend)
    if settings.server.is_loopback:
        return Finding("names", "ok", "localhost and IP addresses, for only this machine can reach the listener")
    return Finding(
        "names",
        "warning",
        f"{settings.server.host} can be reached from elsewhere, and the site answers to any name",
        mend,
    )
