"""Logs a refused key on the routes that write no other entries into the request log."""

from host.api import Receive, Scope, Send
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.core.key_refusals import KeyRefusedError
from plugins.gateway.request_log.log import RequestLog

_ENDPOINTS = ("mcp", "files", "batches", "responses", "models", "balance")


def log_refusal(log: RequestLog, error: KeyRefusedError, scope: Scope, receive: Receive, send: Send) -> None:
    """Anybody may have a secret that has ended, so the limits for strangers apply."""
    endpoint = next((part for part in scope["path"].split("/") if part in _ENDPOINTS), "")
    exchange = Exchange(scope, receive, send, endpoint, scope.get("quartet.request_id") or "local")
    exchange.failed(error)
    log.append_of_stranger(exchange.record(), scope)
