"""The options of a node's client port, and who reaches which of its routes."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from host.api import ASGIApp, HttpProblem, Receive, Scope, Send, header, refuse_foreign_page, send_problem
from plugins.raft.process.etcd.gateway import is_for_gateway
from plugins.raft.process.login import TOKEN_TTL_S, Login
from quartet_raft.network.directory import Address

OPEN_PATHS: Final = frozenset(("/livez", "/readyz", "/status", "/metrics", "/members"))
"""Anybody may read these. Every other request needs the login, so a new route is closed by default."""
PROBE_PATHS: Final = ("/livez", "/readyz", "/health", "/metrics", "/version")
"""The only paths of the port for probes, which asks for no certificate."""
_SINGLE_CHECKS: Final = ("/livez/", "/readyz/")
"""Below these, etcd's probes have a path for each check. They are as open as the probes."""
PROBE_CONNECTIONS_MAX: Final = 128
"""Half of the file descriptors that the client port leaves to the node."""


@dataclass(frozen=True, slots=True)
class ClientPort:
    """How clients are served. `cert` and `key` are PEM files. Without `users`, there is no login."""

    cert: Path | None = None
    key: Path | None = None
    users: Mapping[bytes, bytes] = field(default_factory=dict, repr=False)
    """The password of each name."""
    token_ttl_s: int = TOKEN_TTL_S
    client_ca: Path | None = None
    """Every client must show a certificate of an authority in this PEM file."""
    probes: Address | None = None
    """A second port, in plain HTTP, for `PROBE_PATHS`."""


def _reads_one_of(scope: Scope, paths: Collection[str]) -> bool:
    if scope.get("method") not in ("GET", "HEAD"):
        return False
    return scope["path"] in paths or scope["path"].startswith(_SINGLE_CHECKS)


def only_probes(app: ASGIApp) -> ASGIApp:
    """The probes and metrics of an app. Every other request gets 404."""

    async def guarded(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await send({"type": "websocket.close"})
        elif _reads_one_of(scope, PROBE_PATHS):
            await app(scope, receive, send)
        else:
            detail = f"this port serves only GET {', '.join(PROBE_PATHS)}: use the node's --http address"
            await send_problem(send, HttpProblem(404, detail))

    return guarded


def without_foreign_pages(app: ASGIApp, host_names: Sequence[str], *, is_plain_loopback: bool) -> ASGIApp:
    """The same app, which refuses what a web page makes a browser send.

    Other clients may know the node under any name. Only a browser's GET has no `Origin` either, and etcd's API has no
    such request for data. So without that header, the name counts only for the store's own routes, and as in the host
    only on loopback. Under TLS, the certificate limits the names.
    """

    async def guarded(scope: Scope, receive: Receive, send: Send) -> None:
        may_be_rebound = is_plain_loopback and not is_for_gateway(scope) and not _reads_one_of(scope, PROBE_PATHS)
        try:
            if may_be_rebound or header(scope, b"origin") is not None:
                refuse_foreign_page(scope, host_names)
        except HttpProblem as problem:
            await _refuse(scope, send, _with_remedy(problem))
            return
        await app(scope, receive, send)

    return guarded


def _with_remedy(problem: HttpProblem) -> HttpProblem:
    if problem.status != 421:
        return problem
    remedy = "use the node's IP address, or give it this name with --http-url (/-/manual/operating/upgrades#raft-nodes)"
    return HttpProblem(421, f"{problem.detail}: {remedy}")


async def _refuse(scope: Scope, send: Send, problem: HttpProblem) -> None:
    await (send_problem(send, problem) if scope["type"] == "http" else send({"type": "websocket.close"}))


def behind_login(app: ASGIApp, login: Login) -> ASGIApp:
    """The same app, which answers strangers with 401."""

    async def guarded(scope: Scope, receive: Receive, send: Send) -> None:
        if not _reads_one_of(scope, OPEN_PATHS):
            try:
                login.admit(scope)
            except HttpProblem as problem:
                await _refuse(scope, send, problem)
                return
        await app(scope, receive, send)

    return guarded
