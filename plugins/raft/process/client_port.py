"""The options of a node's client port, and the login in front of its routes."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from host.api import ASGIApp, HttpProblem, Receive, Scope, Send, send_problem
from plugins.raft.process.login import TOKEN_TTL_S, Login

OPEN_PATHS: Final = frozenset(("/livez", "/readyz", "/status", "/metrics", "/members"))
"""Anybody may read these. Every other request needs the login, so a new route is closed by default."""


@dataclass(frozen=True, slots=True)
class ClientPort:
    """How clients are served. `cert` and `key` are PEM files. Without `users`, there is no login."""

    cert: Path | None = None
    key: Path | None = None
    users: Mapping[bytes, bytes] = field(default_factory=dict, repr=False)
    """The password of each name."""
    token_ttl_s: int = TOKEN_TTL_S


def behind_login(app: ASGIApp, login: Login) -> ASGIApp:
    """The same app, which answers strangers with 401."""

    async def guarded(scope: Scope, receive: Receive, send: Send) -> None:
        if scope.get("method") not in ("GET", "HEAD") or scope["path"] not in OPEN_PATHS:
            try:
                login.admit(scope)
            except HttpProblem as problem:
                await (send_problem(send, problem) if scope["type"] == "http" else send({"type": "websocket.close"}))
                return
        await app(scope, receive, send)

    return guarded
