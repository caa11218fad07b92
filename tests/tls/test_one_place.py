"""Only `host/base/tls/contexts.py` builds TLS contexts, and no file lets a library build one in its place."""

import ast
from pathlib import Path

import pytest

from tests.private_names import sources_in

ROOT = Path(__file__).parents[2]
FOLDERS = ("host", "plugins", "quartet", "quartet_raft", "examples")
HOME = "host/base/tls/contexts.py"

BUILDERS = {
    *("SSLContext", "create_default_context", "create_ssl_context", "default_ssl_context", "create_urllib3_context"),
    *("_create_unverified_context", "load_verify_locations", "set_ciphers"),
}
RULES = {"verify_mode", "verify_flags", "check_hostname", "minimum_version", "maximum_version"}
_HTTPX = ("Client", "AsyncClient", "HTTPTransport", "AsyncHTTPTransport", "request", "stream", "get", "post", "put")
IMPLICIT = {
    **{f"{library}.{name}": {"verify", "transport"} for library in ("httpx", "httpx2") for name in _HTTPX},
    **{f"requests.{name}": set() for name in ("Session", "request", "get", "post", "put")},
    "SMTP_SSL": {"context"},
    "starttls": {"context"},
    "urlopen": {"context"},
    "HTTPSConnection": {"context"},
    "open_ssl_over_tcp_stream": {"ssl_context"},
    "open_websocket_url": {"ssl_context"},
    "connect_websocket_url": {"ssl_context"},
    "PyJWKClient": {"ssl_context"},
    "OTLPSpanExporter": {"session"},
    "streamable_http_client": {"http_client"},
}
"""Calls that build a context, unless they get one of these arguments."""
ALLOWED = {"plugins/gateway/providers/requests_session.py": ["requests.Session"]}
"""That session gets an adapter with our contexts."""


def own_contexts(source: str) -> list[str]:
    """The calls and assignments in a file that build a context, or that change its rules."""
    nodes = list(ast.walk(ast.parse(source)))
    full_names = {}
    for node in nodes:
        if isinstance(node, ast.ImportFrom):
            full_names |= {alias.asname or alias.name: f"{node.module}.{alias.name}" for alias in node.names}
        elif isinstance(node, ast.Import):
            full_names |= {alias.asname: alias.name for alias in node.names if alias.asname}
    found = []
    for node in nodes:
        if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store) and node.attr in RULES:
            found.append(node.attr)
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Name | ast.Attribute):
            first, dot, rest = ast.unparse(node.func).partition(".")
            name = full_names.get(first, first) + dot + rest
            last = name.rpartition(".")[2]
            needed = IMPLICIT.get(name, IMPLICIT.get(last))
            if last in BUILDERS or (needed is not None and not needed & {word.arg for word in node.keywords}):
                found.append(name)
    return found


def test_no_other_file_builds_a_context() -> None:
    signs = ("ssl", "SSL", "httpx", "import requests", "from requests", *RULES, *BUILDERS, *IMPLICIT)
    found = {}
    for path, source in sources_in(ROOT, FOLDERS).items():
        is_source = path != HOME and "/tests/" not in path
        # Parsing all files would take seconds.
        if is_source and any(sign in source for sign in signs) and (names := own_contexts(source)):
            found[path] = names
    assert found == ALLOWED, "take the context from `tls_context` or `https_context`"


@pytest.mark.parametrize(
    ("source", "is_found"),
    [
        ("ssl.create_default_context(cafile=file)", True),
        ("from ssl import SSLContext as Context\nContext()", True),
        ("context.verify_flags |= flag", True),
        ("import httpx as web\nweb.AsyncClient(timeout=1)", True),
        ("from httpx2 import AsyncClient\nAsyncClient()", True),
        ("server.starttls()", True),
        ("requests.Session()", True),
        ("httpx.AsyncClient(verify=https_context())", False),
        ("def connect(context: ssl.SSLContext): return context.verify_mode", False),
        ("self.requests.get(number)", False),
    ],
)
def test_the_search_finds_each_way_to_build_one(source: str, is_found: bool) -> None:
    assert bool(own_contexts(source)) == is_found
