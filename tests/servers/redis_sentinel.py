"""Real Redis servers on loopback: a single one with ACL users, or a primary with replicas and Sentinels.

Everything here blocks, and talks to the servers through redis-py. It needs no pytest.

    with redis_sentinel() as group:
        old = group.primary
        old.freeze()
        group.wait_for_failover(old)
"""

import secrets
import socket
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from urllib.parse import quote, urlencode

import redis

from host.services.embedded.binaries import find_redis
from host.services.embedded.owner import server_user
from tests.servers.redis_cluster import PATIENCE_S, wait_until
from tests.servers.redis_process import RedisProcess

NAME = "main"
# Below the ports that the system hands out to clients, so that a dead server's port stays free.
_FREE_PORTS = range(11_000, 12_000)


class Server(RedisProcess):
    """A data server or a Sentinel. After `kill` and `start` it has its configuration, but no data."""

    def __init__(self, site: "_Site", lines: Sequence[str], password: str | None, *, is_sentinel: bool = False) -> None:
        super().__init__(site.bind, site.next_port(), password, uses_tls=site.tls is not None, timeout_s=PATIENCE_S)
        self._site = site
        self._password = password
        self._folder = site.folder / str(self.port)
        self._folder.mkdir()
        self._command = [str(site.program), str(self._folder / "conf"), *(["--sentinel"] if is_sentinel else [])]
        own = [f"bind {site.bind}", f"dir {self._folder}", "logfile log", f"port {0 if site.tls else self.port}"]
        if site.tls is not None:
            certificate, key = site.tls
            own += [f"tls-port {self.port}", "tls-replication yes", "tls-auth-clients no", f"tls-key-file {key}"]
            own += [f"tls-cert-file {certificate}", f"tls-ca-cert-file {certificate}"]
        if password is not None:
            own.append(f'requirepass "{password}"')
        self.configure(*own, *lines)
        site.stack.callback(self.kill)

    @property
    def url(self) -> str:
        """The plain URL of this server, for the default user."""
        return self._site.url("", "", self._password, [self], "")

    def add_user(self, name: str, rules: str, password: str = "secret") -> str:
        """Create or replace an ACL user with only these rules, and return its plain URL."""
        self.call("ACL", "SETUSER", name, "reset", "resetchannels", "on", f">{password}", *rules.split())
        return self._site.url("", name, password, [self], "")

    def denials(self) -> list[tuple[str, str]]:
        """The reason and the object of each entry in the ACL LOG."""
        entries = [dict(zip(entry[::2], entry[1::2], strict=True)) for entry in self.call("ACL", "LOG", 128)]
        return [(entry[b"reason"].decode(), entry[b"object"].decode()) for entry in entries]

    def configure(self, *lines: str) -> None:
        """Add lines to the configuration of the next start."""
        with (self._folder / "conf").open("a") as file:
            file.writelines(f"{line}\n" for line in lines)

    def start(self) -> None:
        """Start the server, and wait until it answers."""
        self._spawn(self._command)
        wait_until(lambda: self._answers(self._folder / "log"), f"the server on port {self.port} answers")


@dataclass(frozen=True)
class Group:
    """Data servers and the Sentinels that monitor them under `NAME`. `url` lists all Sentinels."""

    servers: list[Server]
    sentinels: list[Server]
    url: str

    @property
    def primary(self) -> Server:
        """The data server that the first Sentinel which is up names."""
        return self._named_by(next(sentinel for sentinel in self.sentinels if sentinel.is_up))

    def wait_for_failover(self, old: Server) -> Server:
        """Wait until all Sentinels that are up name another primary than `old`, and return it."""
        up = [sentinel for sentinel in self.sentinels if sentinel.is_up]
        wait_until(lambda: all(self._named_by(one) is not old for one in up), "the Sentinels name another primary")
        return self.primary

    def fail_over(self) -> Server:
        """Replace the primary with SENTINEL FAILOVER, and return the new one."""
        old, sentinel = self.primary, next(sentinel for sentinel in self.sentinels if sentinel.is_up)

        def has_begun() -> bool:
            with suppress(redis.ResponseError):
                return bool(sentinel.call("SENTINEL", "FAILOVER", NAME))
            return False

        wait_until(has_begun, "a Sentinel begins the failover")
        return self.wait_for_failover(old)

    def wait_until_settled(self) -> None:
        """Wait until the data servers that are up follow the primary, and the Sentinels that are up know it."""

        def is_settled() -> bool:
            primary = self.primary
            replicas = {server.port for server in self.servers if server.is_up and server is not primary}
            return all(_good_replicas(sentinel) >= replicas for sentinel in self.sentinels if sentinel.is_up)

        wait_until(is_settled, "the Sentinels know the replicas")

    def _named_by(self, sentinel: Server) -> Server:
        port = int(sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)[1])
        return next(server for server in self.servers if server.port == port)


@contextmanager
def redis_server(
    *lines: str, password: str | None = None, ports: Iterable[int] | None = None, program: Path | str | None = None
) -> Iterator[Server]:
    """Start one server with these lines of redis.conf. `program` is another server than the product's own."""
    with _site(ports, program, "127.0.0.1", None) as site:
        server = Server(site, ['save ""', *lines], password)
        server.start()
        yield server


@contextmanager
def redis_sentinel(
    sentinels: int = 3,
    replicas: int = 1,
    *,
    ports: Iterable[int] | None = None,
    down_after_ms: int = 1000,
    password: str | None = None,
    sentinel_password: str | None = None,
    host: str = "127.0.0.1",
    tls: tuple[Path, Path] | None = None,
    program: Path | str | None = None,
) -> Iterator[Group]:
    """Start a primary, its replicas and Sentinels on free ones of `ports`, and kill them all at the end.

    `host` is 127.0.0.1, ::1 or localhost. `tls` is a self-signed certificate and its key.
    """
    with _site(ports, program, host, tls) as site:
        lines = ['save ""', "repl-diskless-sync-delay 0", f"replica-announce-ip {host}"]
        lines += [f'masterauth "{password}"'] if password else []
        primary = Server(site, lines, password)
        servers = [primary, *(Server(site, lines, password) for _ in range(replicas))]
        for server in servers:
            server.start()
            if server is not primary:
                server.call("REPLICAOF", host, primary.port)
        wait_until(lambda: all(one.call("ROLE")[3] == b"connected" for one in servers[1:]), "the replicas are in sync")
        lines = ["sentinel resolve-hostnames yes", "sentinel announce-hostnames yes"] if host == "localhost" else []
        lines += [f"sentinel monitor {NAME} {host} {primary.port} {sentinels // 2 + 1}"]
        lines += [f"sentinel down-after-milliseconds {NAME} {down_after_ms}", f"sentinel failover-timeout {NAME} 3000"]
        lines += [f'sentinel auth-pass {NAME} "{password}"'] if password else []
        # Left to themselves, the Sentinels need seconds to find the replicas and each other.
        lines += [f"sentinel known-replica {NAME} {host} {server.port}" for server in servers[1:]]
        names = {
            Server(site, lines, sentinel_password, is_sentinel=True): secrets.token_hex(20) for _ in range(sentinels)
        }
        for sentinel, name in names.items():
            others = [f"{site.bind} {other.port} {names[other]}" for other in names if other is not sentinel]
            sentinel.configure(f"sentinel myid {name}", *(f"sentinel known-sentinel {NAME} {one}" for one in others))
            sentinel.start()
        query = {"sentinel_password": sentinel_password} if sentinel_password else {}
        group = Group(servers, list(names), site.url("+sentinel", "", password, names, f"/{NAME}", **query))
        group.wait_until_settled()
        yield group


@dataclass(frozen=True)
class _Site:
    """What the servers of one set-up share."""

    folder: Path
    program: Path
    host: str
    tls: tuple[Path, Path] | None
    ports: Iterator[int]
    stack: ExitStack

    @property
    def bind(self) -> str:
        return "127.0.0.1" if self.host == "localhost" else self.host

    def next_port(self) -> int:
        """A free port. A UDP socket holds its number against other set-ups, even while its server is dead."""
        for port in self.ports:
            holder = self.stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            try:
                holder.bind(("127.0.0.1", port))
                family = socket.AF_INET6 if ":" in self.bind else socket.AF_INET
                socket.create_server((self.bind, port), family=family).close()
            except OSError:
                holder.close()
            else:
                return port
        raise OSError("no port is free")

    def url(
        self, kind: str, user: str, password: str | None, servers: Iterable[Server], path: str, **query: str
    ) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        hosts = ",".join(f"{host}:{server.port}" for server in servers)
        login = f"{user}:{quote(password, safe='')}@" if password else ""
        query |= {"ssl_ca_certs": str(self.tls[0])} if self.tls else {}
        return f"{'rediss' if self.tls else 'redis'}{kind}://{login}{hosts}{path}{'?' * bool(query)}{urlencode(query)}"


@contextmanager
def _site(
    ports: Iterable[int] | None, program: Path | str | None, host: str, tls: tuple[Path, Path] | None
) -> Iterator[_Site]:
    with tempfile.TemporaryDirectory(prefix="redis-sentinel-") as folder, ExitStack() as stack:
        yield _Site(Path(folder), Path(program or _own_program()), host, tls, iter(ports or _FREE_PORTS), stack)


@cache
def _own_program() -> Path:
    return find_redis(server_user()).program


def _good_replicas(sentinel: Server) -> set[int]:
    replicas = [dict(zip(one[::2], one[1::2], strict=True)) for one in sentinel.call("SENTINEL", "REPLICAS", NAME)]
    return {int(one[b"port"]) for one in replicas if (one[b"flags"], one[b"master-link-status"]) == (b"slave", b"ok")}
