"""Binds the configured sockets, and builds the middleware between the engine and the dispatcher."""

import resource
import socket
from collections.abc import Sequence

import structlog

from host.base.secret import UNGUESSABLE_CHARS
from host.config.settings import ServerSettings, Settings
from host.descriptors import ASGIApp
from host.http.dispatcher import Dispatcher
from host.http.guards.access_log import AccessLog
from host.http.guards.forwarded import TrustedProxies
from host.http.guards.security import Policy
from host.http.open_requests import OpenRequests
from host.http.server.engine import bind, is_loopback
from host.path_prefix.app import PathPrefix

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")


def bind_configured(settings: Settings) -> list[socket.socket]:
    """The listening sockets that the configuration names.

    Raises:
        HostError: an address is taken, or not allowed.
    """
    server = settings.server
    mode = None if server.socket_mode is None else int(server.socket_mode, 8)
    return bind(server.host, server.port, backlog_connections=server.limits.backlog_connections, socket_mode=mode)


def warn_of_few_descriptors(settings: Settings) -> None:
    """Warn if the process may open fewer files than it may have connections."""
    allowed, wanted = resource.getrlimit(resource.RLIMIT_NOFILE)[0], settings.server.limits.connections_max
    if allowed != resource.RLIM_INFINITY and allowed < wanted:
        remedy = "raise the hard limit (ulimit -Hn, LimitNOFILE), or lower server.limits.connections_max"
        log.warning("the limit of open files is below connections_max", limit=allowed, remedy=remedy)


def with_middleware(app: ASGIApp, dispatcher: Dispatcher, settings: Settings) -> ASGIApp:
    """`app`, which calls the dispatcher, behind the middleware that the configuration asks for."""
    server = settings.server
    rates = server.rate_limit
    if rates.open_requests_max is not None:
        app = OpenRequests(app, rates.open_requests_max, dispatcher.rate_limiter.is_exempt)
    if settings.log.access != "off":
        app = AccessLog(app, settings.log.access)
    if server.path_prefix:
        app = PathPrefix(app, server.path_prefix, dispatcher.paths)
    if server.trusted_proxies:
        app = TrustedProxies(app, server.trusted_proxies, server.forwarded_header)
    return app


def policy_of(server: ServerSettings, *, loopback: bool) -> Policy:
    """Build the host's access policy. `loopback`: only this machine can connect."""
    return Policy(
        loopback=loopback,
        allowed_hosts=server.allowed_hosts,
        cors_origins=server.cors_origins,
        hsts_max_age_s=server.hsts_max_age,
    )


def warn_of_weak_access(settings: Settings, sockets: Sequence[socket.socket]) -> None:
    """Warn of a short admin token, and of a site that answers to any name."""
    token = settings.admin.token
    if token is not None and len(token.reveal()) < UNGUESSABLE_CHARS:
        log.warning(f"admin.token can be guessed: make it {UNGUESSABLE_CHARS} random characters or more")
    if not is_loopback(sockets) and not settings.server.allowed_hosts:
        log.warning("others can reach this site under any name, foreign pages' too: set server.allowed_hosts")
