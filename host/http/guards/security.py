"""Access control for the host: Host and Origin checks, CORS, content types, security headers.

The threats: pages of other sites that make a visitor's browser act on this host (cross-site request forgery, WebSocket
hijacking), names that are rebound to this machine's address (DNS rebinding), and pages of ours that are framed or
made to load foreign script. A client that is no browser sends no Origin and is none of these.
"""

import ipaddress
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from urllib.parse import urlsplit

from host.asgi import RawHeaders, Response, header
from host.asgi.forms import DECLARE_FORM, is_form
from host.base.errors import HttpProblem
from host.descriptors import Scope

SAFE_METHODS = frozenset({"GET", "HEAD", "OPTIONS", "TRACE"})
HIDDEN_ORIGIN = (b"origin", b"null")

# A browser paints an SVG file for a script only through a `data:` address. As an image, it runs and loads nothing.
_CSP = (
    b"default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; form-action 'self'; "
    b"object-src 'none'"
)
_COMMON: RawHeaders = [
    (b"x-content-type-options", b"nosniff"),
    (b"referrer-policy", b"same-origin"),
    (b"cross-origin-resource-policy", b"same-origin"),
]
# Pages, scripts, images: whatever a browser may show or run.
PAGE_HEADERS: RawHeaders = [
    *_COMMON,
    (b"content-security-policy", _CSP),
    (b"cross-origin-opener-policy", b"same-origin"),
    (b"permissions-policy", b"camera=(self), geolocation=(), microphone=(), payment=(), usb=()"),
]
# Data: should a browser ever show it as a page, that page may do nothing at all.
DATA_HEADERS: RawHeaders = [*_COMMON, (b"content-security-policy", b"default-src 'none'; frame-ancestors 'none'")]
SECURITY_NAMES = frozenset(name for name, _ in PAGE_HEADERS)
DATA_TYPES = frozenset(
    {b"application/json", b"application/problem+json", b"text/event-stream", b"text/plain; charset=utf-8"}
)

_EXPOSED = b"etag, location, ratelimit, ratelimit-policy, retry-after, x-request-id"
PREFLIGHT_MAX_AGE_S = 600
_TOKEN_LIST = re.compile(rb"[A-Za-z0-9!#$%&'*+.^_`|~, -]{1,1024}")
_KNOWN_HOSTS_MAX = 1024


@dataclass(slots=True)
class Policy:
    """The configured rules for host names and origins.

    `loopback`: nobody beyond this machine can connect. Then only names that cannot be another's are answered
    (localhost, its subdomains, IP addresses, `allowed_hosts`), so that no foreign name rebound to 127.0.0.1 gets in.
    Elsewhere an empty `allowed_hosts` answers to every name; otherwise the same rule holds. `*.quartet.example` in
    it is every name below quartet.example.

    `cors_origins` are origins of other sites (`https://app.example`) whose pages may call and read; "*" is all of them.
    Nothing here lets cookies or other ambient credentials through.

    `hsts_max_age_s` is for how long a browser that got an answer by https asks for this site by https alone (RFC 6797);
    None says nothing about it.
    """

    loopback: bool = True
    allowed_hosts: Sequence[str] = ()
    cors_origins: Sequence[str] = ()
    hsts_max_age_s: float | None = None
    _hsts: RawHeaders = field(init=False, default_factory=list)
    _origins: frozenset[bytes] = field(init=False)
    _names: frozenset[str] = field(init=False)
    _domains: tuple[str, ...] = field(init=False)
    _known: dict[bytes, bool] = field(init=False, default_factory=dict)

    def __post_init__(self) -> None:
        if self.hsts_max_age_s is not None:
            self._hsts = [(b"strict-transport-security", b"max-age=%d" % self.hsts_max_age_s)]
        self._origins = frozenset(origin.rstrip("/").lower().encode() for origin in self.cors_origins)
        self._names = frozenset(name.lower().rstrip(".") for name in self.allowed_hosts)
        self._domains = (".localhost", *(name[1:] for name in self._names if name.startswith("*.")))

    @property
    def has_cors(self) -> bool:
        """Whether any other site is let in, so that answers depend on the Origin."""
        return bool(self._origins)

    def is_known_host(self, host: bytes | None) -> bool:
        """Whether a Host header names this host. A request without one comes from no browser."""
        if host is None or not (self.loopback or self._names):
            return True
        known = self._known.get(host)
        if known is None:
            if len(self._known) >= _KNOWN_HOSTS_MAX:
                self._known.clear()
            known = self._known[host] = self._is_our_name(_name_of(host))
        return known

    def transport_headers(self, scheme: str, host: bytes | None) -> RawHeaders:
        """The TLS-related response headers.

        Nothing over plain http, where browsers must ignore it (RFC 6797 §8.1), and nothing for localhost: there it
        would bind every other server on that machine, too, whatever its port.
        """
        if scheme != "https" or not self._hsts or host is None:
            return []
        name = host.lower().partition(b":")[0]
        return [] if name == b"localhost" or name.endswith(b".localhost") else self._hsts

    def is_friend(self, origin: bytes) -> bool:
        """Whether pages of that origin, which is not ours, may call and read."""
        return b"*" in self._origins or (origin != b"null" and origin.lower() in self._origins)

    def _is_our_name(self, name: str) -> bool:
        if name == "localhost" or name in self._names or name.endswith(self._domains):
            return True
        try:
            ipaddress.ip_address(name)
        except ValueError:
            return False
        return True


def is_same_origin(origin: bytes, host: bytes | None) -> bool:
    """Whether a page's Origin is the site that the request's Host names.

    The port is compared with the default of the origin's scheme; the scheme itself is not compared, because behind a
    proxy that ends TLS the page is https and the request http. "null" (sandboxed frames, data: URLs) is nobody.
    """
    if host is None or origin == b"null":
        return False
    scheme, separator, authority = origin.lower().partition(b"://")
    if not separator or scheme not in (b"http", b"https"):
        return False
    default = b":443" if scheme == b"https" else b":80"
    return authority.removesuffix(default) == host.lower().removesuffix(default)


def restore_origin(scope: Scope) -> None:
    """Put the site's own origin in the place of `Origin: null`, if the browser says that the page is the site's.

    Under `Referrer-Policy: no-referrer`, which many proxies add, a browser hides the origin of a page's own forms.
    No page can set `Sec-Fetch-Site`, and a sandboxed frame or another site's redirect makes it `cross-site`.
    """
    sent = scope["headers"]
    headers = dict(sent)
    if headers.get(b"sec-fetch-site") != b"same-origin" or b"host" not in headers:
        return
    scheme = b"https" if scope["scheme"] in ("https", "wss") else b"http"
    own = (b"origin", scheme + b"://" + headers[b"host"])
    scope["headers"] = [own if pair == HIDDEN_ORIGIN else pair for pair in sent]


def check_host(policy: Policy, host: bytes | None) -> None:
    """Refuse a request for another site's name. Raises `HttpProblem` 421."""
    if not policy.is_known_host(host):
        name = _name_of(host or b"")
        raise HttpProblem(421, f"unknown host name {name}; add it to server.allowed_hosts to serve it")


def check_origin(policy: Policy, origin: bytes | None, host: bytes | None, *, cross_origin: bool) -> None:
    """Refuse a request that a foreign page makes its visitor's browser send. Raises `HttpProblem` 403."""
    if origin is None or cross_origin or is_same_origin(origin, host) or policy.is_friend(origin):
        return
    if origin == b"null":
        text = "the browser hides which site's page has sent this. Open the site directly, and with https"
        raise HttpProblem(403, text, title="Foreign origin")
    shown = origin.decode("latin-1")[:200]
    text = (
        f"pages of {shown} may not do this here. If that is this site, let the proxy pass on the header Host. "
        "If it is another site that you trust, add it to server.cors_origins"
    )
    raise HttpProblem(403, text, title="Foreign origin")


def refuse_foreign_page(scope: Scope, host_names: Sequence[str] = ()) -> None:
    """In an app that a command runs with `serve`, refuse a request that a page of another site may have sent.

    Since plugin API 1.9.

    Args:
        host_names: the names that `Host` may have beside `localhost` and IP addresses. Any other name may be
            that of a site which has pointed it at this machine (DNS rebinding).

    Raises:
        HttpProblem: 421 for another name in `Host`, and 403 for an `Origin` that is not that of `Host`.
    """
    host = header(scope, b"host")
    if not _policy_for(tuple(host_names)).is_known_host(host):
        raise HttpProblem(421, f"unknown host name {_name_of(host or b'')}")
    origin = header(scope, b"origin")
    if origin is not None and not is_same_origin(origin, host):
        raise HttpProblem(403, "pages of other sites may not use this server", title="Foreign origin")


@lru_cache(maxsize=16)
def _policy_for(host_names: tuple[str, ...]) -> Policy:
    """Remembered, because a policy remembers the `Host` headers that it has judged."""
    return Policy(allowed_hosts=host_names)


def check_content_type(headers: Mapping[bytes, bytes], accepted: frozenset[bytes]) -> None:
    """Refuse a body of a type that the mount does not take; an HTML form of any site could send it.

    Raises:
        HttpProblem: 415.
    """
    found = headers.get(b"content-type")
    if found is None:
        has_body = headers.get(b"content-length", b"0") != b"0" or b"transfer-encoding" in headers
        if not has_body:
            return
        shown = "a body without a type"
    else:
        if found in accepted:
            return
        from host.base.header_values import media_type  # A command that serves uses this module without Werkzeug.

        if media_type(found.decode("latin-1")).encode() in accepted:
            return
        shown = found.decode("latin-1")[:100]
    takes = ", ".join(sorted(kind.decode() for kind in accepted))
    advice = f". {DECLARE_FORM}" if is_form(shown) else ""
    raise HttpProblem(415, f"{shown} is not taken here, send {takes}{advice}", headers={"Accept": takes})


def cors_headers(policy: Policy, origin: bytes | None, *, cross_origin: bool) -> RawHeaders:
    """Headers that let a cross-origin page read the response; none except Vary if it is not allowed."""
    expose = (b"access-control-expose-headers", _EXPOSED)
    if cross_origin:
        return [(b"access-control-allow-origin", b"*"), expose] if origin is not None else []
    if not policy.has_cors:
        return []
    vary = (b"vary", b"origin")
    if origin is None or not policy.is_friend(origin):
        return [vary]
    return [(b"access-control-allow-origin", origin), expose, vary]


def preflight(policy: Policy, headers: Mapping[bytes, bytes], *, cross_origin: bool) -> Response | None:
    """The answer to a CORS preflight (WHATWG Fetch §4.8), None when the request is none or is from our own pages."""
    origin, method = headers.get(b"origin"), headers.get(b"access-control-request-method")
    if origin is None or method is None or is_same_origin(origin, headers.get(b"host")):
        return None
    check_origin(policy, origin, None, cross_origin=cross_origin)
    wanted = headers.get(b"access-control-request-headers", b"")
    answer: RawHeaders = [
        (b"access-control-allow-origin", b"*" if cross_origin else origin),
        (b"access-control-allow-methods", b"GET, HEAD, POST, PUT, PATCH, DELETE"),
        (b"access-control-max-age", b"%d" % PREFLIGHT_MAX_AGE_S),
        (b"vary", b"origin, access-control-request-method, access-control-request-headers"),
    ]
    if _TOKEN_LIST.fullmatch(wanted):
        # Named one by one: "*" would leave out Authorization.
        answer.append((b"access-control-allow-headers", wanted))
    return Response(204, b"", answer)


def _name_of(host: bytes) -> str:
    """The name or address in a Host header, without port and brackets."""
    try:
        return (urlsplit(f"//{host.decode('ascii')}").hostname or "").rstrip(".")
    except ValueError:
        return ""
