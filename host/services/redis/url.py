"""Parses the address and the credentials of a Redis from a URL.

- `unix:///run/redis.sock?db=0` (`password` and `username` in the query or before the `@`)
- `redis://user:password@host:6379/0`
- `redis://a:7000,b:7000` names several nodes of one cluster.
- `redis+sentinel://user:password@s1:26379,s2:26379/NAME/0` names Sentinels and the primary that they monitor. The
  credentials before the `@` are for the data servers, and `sentinel_username` and `sentinel_password` for Sentinels.
- `rediss://…` and `rediss+sentinel://…` are the same over TLS; `ssl_ca_certs`, `ssl_certfile` and `ssl_keyfile` name
  PEM files, and `ssl_cert_reqs=none` trusts anybody.
"""

import re
import ssl
from dataclasses import dataclass, field, replace
from typing import Final
from urllib.parse import SplitResult, parse_qs, quote, unquote, urlsplit

from host.base.errors import HostError
from host.base.tls.contexts import Checks, tls_context

PORT_DEFAULT = 6379
SENTINEL_PORT_DEFAULT: Final = 26379
SCHEMES: Final = ("redis", "rediss", "unix", "redis+sentinel", "rediss+sentinel")
_QUERY_KEYS = frozenset({"db", "username", "password", "ssl_ca_certs", "ssl_certfile", "ssl_keyfile", "ssl_cert_reqs"})
_SENTINEL_QUERY_KEYS: Final = _QUERY_KEYS | {"sentinel_username", "sentinel_password"}
# `urlsplit` refuses several IPv6 hosts, and its errors quote the credentials. So it gets one host at a time.
_AUTHORITY: Final = re.compile(r"(?<=://)[^/?#]*")
_ESCAPE_PASSWORD: Final = "in a password, write / as %2F, ? as %3F, # as %23, & as %26 and @ as %40"


@dataclass(frozen=True, slots=True)
class RedisAddress:
    """A parsed URL. Its `str` and `repr` omit the passwords, so it is safe in logs and messages.

    `path` is a Unix socket; where it is None, `host` and `port` are used. `more_hosts` are the URL's other hosts. With
    a `primary_name` all hosts are Sentinels. `tls_name`, if set, is the name that the certificate must have instead
    of `host`.
    """

    path: str | None = None
    host: str = "localhost"
    port: int = PORT_DEFAULT
    db: int = 0
    username: str | None = None
    password: str | None = field(default=None, repr=False)
    uses_tls: bool = False
    ca_certs: str | None = None
    certfile: str | None = None
    keyfile: str | None = None
    verifies_peer: bool = True
    more_hosts: tuple[tuple[str, int], ...] = ()
    primary_name: str | None = None
    sentinel_username: str | None = None
    sentinel_password: str | None = field(default=None, repr=False)
    tls_name: str | None = None

    def __str__(self) -> str:
        if self.path is not None:
            return f"unix://{self.path}?db={self.db}"
        scheme = "rediss" if self.uses_tls else "redis"
        if self.primary_name is not None:
            return f"{scheme}+sentinel://{self.hosts_text}/{quote(self.primary_name, safe='')}/{self.db}"
        return f"{scheme}://{self.hosts_text}/{self.db}"

    @property
    def hosts_text(self) -> str:
        """The hosts with their ports as a URL has them, or the path of the Unix socket."""
        hosts = ((self.host, self.port), *self.more_hosts)
        return self.path or ",".join(f"[{host}]:{port}" if ":" in host else f"{host}:{port}" for host, port in hosts)

    def at(self, host: str, port: int) -> "RedisAddress":
        """The address of one data server, with this address's database, credentials and TLS settings."""
        alone = replace(self, path=None, host=host, port=port, more_hosts=())
        return replace(alone, primary_name=None, sentinel_username=None, sentinel_password=None)

    def each_host(self) -> tuple["RedisAddress", ...]:
        """One address per host, in the URL's order. A Sentinel's address has the credentials for Sentinels."""
        if self.path is not None:
            return (self,)
        shared = self
        if self.primary_name is not None:
            shared = replace(self, db=0, username=self.sentinel_username, password=self.sentinel_password)
        return tuple(shared.at(host, port) for host, port in ((self.host, self.port), *self.more_hosts))

    def tls_context(self) -> ssl.SSLContext:
        """A fresh TLS context; reads the PEM files.

        Raises:
            OSError: a file cannot be read, or is no PEM (`ssl.SSLError` is an OSError).
        """
        checks: Checks = "name" if self.verifies_peer else "nothing"
        return tls_context(checks=checks, authority=self.ca_certs, certfile=self.certfile, keyfile=self.keyfile)


def parse_redis_url(url: str) -> RedisAddress:
    """Read a Redis URL.

    Raises:
        HostError: another scheme, an unknown query key, or a number that is none. The message has no password in it.
    """
    authority = found[0] if (found := _AUTHORITY.search(url)) else ""
    parts = urlsplit(_AUTHORITY.sub("host", url, count=1))
    if parts.scheme not in SCHEMES:
        known = ", ".join(f"{scheme}://" for scheme in SCHEMES)
        raise HostError(f"a Redis URL starts with one of {known}, not {parts.scheme if found else 'nothing'!r}")
    is_unix, is_sentinel = parts.scheme == "unix", parts.scheme.endswith("+sentinel")
    if is_unix and not parts.path:
        raise HostError("a unix:// Redis URL needs the path of the socket: unix:///run/redis.sock")
    if not is_unix and "@" in parts.path + parts.fragment:
        raise HostError(f"a Redis URL has an @ after its host; {_ESCAPE_PASSWORD}")
    query = _query(parts, _SENTINEL_QUERY_KEYS if is_sentinel else _QUERY_KEYS)
    credentials, _, hosts_text = authority.rpartition("@")
    username, _, password = credentials.partition(":")
    (host, port), *more_hosts = _hosts(hosts_text, SENTINEL_PORT_DEFAULT if is_sentinel else PORT_DEFAULT)
    name, db = "", "" if is_unix else parts.path.strip("/")
    if is_sentinel:
        name, _, db = db.partition("/")
        if not name:
            raise HostError(f"a Sentinel URL needs the name of the primary: {parts.scheme}://HOST:26379/NAME")
    return RedisAddress(
        path=unquote(parts.path) if is_unix else None,
        host=host,
        port=port,
        db=_db(query.get("db") or db, may_quote="@" not in parts.query),
        username=unquote(username) or query.get("username"),
        password=unquote(password) or query.get("password"),
        uses_tls=parts.scheme.startswith("rediss"),
        ca_certs=query.get("ssl_ca_certs"),
        certfile=query.get("ssl_certfile"),
        keyfile=query.get("ssl_keyfile"),
        verifies_peer=query.get("ssl_cert_reqs") != "none",
        more_hosts=() if is_unix else tuple(more_hosts),
        primary_name=unquote(name) or None,
        sentinel_username=query.get("sentinel_username"),
        sentinel_password=query.get("sentinel_password"),
    )


def _query(parts: SplitResult, keys: frozenset[str]) -> dict[str, str]:
    query = {key: values[-1] for key, values in parse_qs(parts.query).items()}
    if unknown := sorted(query.keys() - keys):
        known = f"known are {', '.join(sorted(keys))}"
        # The key may be the rest of a password that was not escaped.
        if "@" in parts.query or "password=" in f"&{parts.query}".partition(f"&{unknown[0]}=")[0]:
            raise HostError(f"this Redis URL has an unknown query key; {known}; {_ESCAPE_PASSWORD}")
        raise HostError(f"a Redis URL has no query key {unknown[0]!r}; {known}")
    if query.get("ssl_cert_reqs", "required") not in ("required", "none"):
        raise HostError("ssl_cert_reqs in a Redis URL is 'required' or 'none'")
    if "sentinel_username" in query and "sentinel_password" not in query:
        raise HostError("a Redis URL with sentinel_username also needs sentinel_password")
    return query


def _hosts(text: str, port_default: int) -> list[tuple[str, int]]:
    hosts = []
    for one in text.split(","):
        try:
            parts = urlsplit(f"//{one.strip()}")
        except ValueError:
            raise HostError("a host in a Redis URL is a name, an IPv4 address, or an IPv6 address in [ ]") from None
        if "," in text and not parts.hostname:
            raise HostError("the list of hosts in a Redis URL has an empty entry")
        try:
            hosts.append((parts.hostname or "localhost", parts.port or port_default))
        except ValueError:
            raise HostError("the port in a Redis URL is a number from 0 to 65535") from None
    return list(dict.fromkeys(hosts))


def _db(text: str, *, may_quote: bool) -> int:
    if text and not re.fullmatch(r"\d{1,10}", text):
        raise HostError("the database in a Redis URL is a number" + (f", not {text!r}" if may_quote else ""))
    return int(text or 0)
