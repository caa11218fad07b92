"""The processes of a theatre: Postgres, Redis, an SMTP server, the Stripe stand-in and the host, on one clock."""

import email
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from email import policy
from email.message import EmailMessage
from pathlib import Path

import httpx
from anyio.from_thread import start_blocking_portal

from host.services.embedded.binaries import find_postgres, find_redis
from host.services.embedded.owner import server_user
from tests.admin import TOKEN
from tests.plugins.frontrow.life.clock import Clock, find_library, remove_shared_memory
from tests.plugins.frontrow.stripe_mock import KEY, WEBHOOK_SECRET, StripeMock
from tests.ports import free_port
from tests.servers.smtp import Controller

START_TIMEOUT_S = 180.0
STOP_TIMEOUT_S = 30.0
LAUNCHER = """
import ctypes, os, sys
uid, gid, library, *command = sys.argv[1:]
prctl = ctypes.CDLL(None).prctl
if int(uid) != os.geteuid():
    os.setgroups([]), os.setgid(int(gid)), os.setuid(int(uid))
prctl(1, 9)
os.execve(command[0], command, os.environ | {"LD_PRELOAD": library})
"""
"""Becomes a server. PR_SET_PDEATHSIG (1) sends it SIGKILL (9) when the thread that started it ends."""


class Mailbox:
    """All e-mails that the SMTP server took, by recipient."""

    def __init__(self) -> None:
        self.to: dict[str, list[EmailMessage]] = {}

    async def handle_DATA(self, server, session, envelope) -> str:
        for address in envelope.rcpt_tos:
            self.to.setdefault(address, []).append(email.message_from_bytes(envelope.content, policy=policy.default))
        return "250 OK"


class Servers:
    """Made by `running`. `checkout` is the folder whose host is judged."""

    def __init__(self, folder: Path, checkout: Path, workers: int) -> None:
        self.folder, self.checkout, self.workers = folder, checkout, workers
        self.clock = Clock(folder)
        self.stripe = StripeMock(self.clock.now)
        self.mailbox = Mailbox()
        self.port, self.mail_port = free_port(), free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.log = folder / "host.log"
        self.kills = 0
        self.has_payment_plugin = False
        self.killer = ThreadPoolExecutor(1)
        self._sockets = folder / "servers"
        self._host: subprocess.Popen[bytes] | None = None

    def start_databases(self, stack: ExitStack) -> None:
        """Start Postgres and Redis. The host's embedded ones would not get the clock's environment."""
        owner, home = server_user(), self._sockets
        home.mkdir()
        user = {"user": owner.uid, "group": owner.gid, "extra_groups": []} if owner.needs_switch else {}
        if user:
            os.chown(home, owner.uid, owner.gid)
        programs, data = find_postgres(owner, None).folder, home / "postgres"
        initdb = [programs / "initdb", "-D", data, "-U", "judge", "-A", "trust", "-E", "UTF8", "--locale=C", "-N"]
        subprocess.run(initdb, check=True, stdout=subprocess.DEVNULL, cwd=home, **user)
        postgres = [
            programs / "postgres",
            "-D",
            data,
            "-k",
            home,
            "-h",
            "",
            "-F",
            "-c",
            "jit=off",
            "-c",
            "timezone=UTC",
        ]
        redis = [find_redis(owner).program, "--port", "0", "--unixsocket", home / "redis", "--save", ""]
        for name, command in (("postgres", postgres), ("redis", redis)):
            process = self._spawn(command, self.folder / f"{name}.log", {"LC_ALL": "C"}, owner.uid, owner.gid)
            stack.callback(_stop, process, signal.SIGINT)
        pid_file = data / "postmaster.pid"
        _until(lambda: (home / "redis").exists() and pid_file.exists() and "ready" in pid_file.read_text(), "databases")

    def start_host(self) -> None:
        """Start the host with FrontRow alone, and wait until it serves."""
        config = self.folder / "config.toml"
        config.write_text(self._config())
        environment = {name: value for name, value in os.environ.items() if not name.startswith("QUARTET_")}
        environment |= {"PYTHONPATH": str(self.checkout), "STRIPE_KEY": KEY, "STRIPE_WEBHOOK_SECRET": WEBHOOK_SECRET}
        environment["ADMIN_TOKEN"] = TOKEN
        command = [sys.executable, "-P", "-m", "quartet", "run", "--config", config]
        self._host = self._spawn(command, self.log, environment, os.geteuid(), os.getegid())
        self.until_serving()

    def use_payment_plugin(self, is_used: bool = True) -> None:
        """Restart the host, so that it reaches the stand-in through the payment hook, or directly again."""
        if is_used != self.has_payment_plugin:
            self.stop_host()
            self.has_payment_plugin = is_used
            self.start_host()

    @property
    def webhook_path(self) -> str:
        return "/api/payments" if self.has_payment_plugin else "/api/frontrow/payments/stripe"

    def until_serving(self) -> None:
        """Wait until all workers are there."""
        _until(lambda: len(self.worker_pids()) == self.workers, "the host")

    def stop_host(self) -> None:
        if self._host is not None:
            _stop(self._host, signal.SIGTERM)
            self._host = None

    def kill_soon(self, after_s: float, nth: int) -> Future[None]:
        """SIGKILL the nth worker, or the whole host if there is no such worker. Done when all workers serve again."""
        self.kills += 1
        return self.killer.submit(self._kill, after_s, nth)

    def worker_pids(self) -> list[int]:
        """The processes that serve FrontRow now."""
        assert self._host is not None
        if self._host.poll() is not None:
            raise RuntimeError(f"The host has ended:\n{self.log.read_text()[-3000:]}")
        try:
            host = httpx.get(f"{self.url}/-/plugins.json", trust_env=False, verify=False).json()["host"]
        except httpx.HTTPError, ValueError, KeyError:
            return []
        up = {plugin["name"] for plugin in host["plugins"] if plugin["state"] in ("ready", "degraded")}
        # A refund that keeps failing marks FrontRow as degraded, and it still serves.
        return [worker["pid"] for worker in host.get("workers", [host])] if {"frontrow", self._payer} <= up else []

    @property
    def _payer(self) -> str:
        return "payments" if self.has_payment_plugin else "frontrow"

    def _kill(self, after_s: float, nth: int) -> None:
        assert self._host is not None
        pids = self.worker_pids()
        time.sleep(after_s)
        if nth < len(pids) > 1:
            os.kill(pids[nth], signal.SIGKILL)
            _until(lambda: pids[nth] not in self.worker_pids(), "the next worker")
            self.until_serving()
        else:
            os.killpg(self._host.pid, signal.SIGKILL)
            self.stop_host()
            self.start_host()

    def _spawn(
        self, command: Sequence, log: Path, names: dict[str, str], uid: int, gid: int
    ) -> subprocess.Popen[bytes]:
        with log.open("ab") as output:
            return subprocess.Popen(
                [sys.executable, "-ISc", LAUNCHER, str(uid), str(gid), str(find_library()), *command],
                env=names | self.clock.environment,
                cwd=self.folder,
                start_new_session=True,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def _config(self) -> str:
        values = {
            "server.port": self.port,
            "server.workers": self.workers,
            "admin.token.env": "ADMIN_TOKEN",
            "overview.prove_at_start": False,
            "data.dir": str(self.folder / "data"),
            "postgres.url": f"postgresql://judge@/postgres?host={self._sockets}",
            "redis.url": f"unix://{self._sockets}/redis?db=0",
            **{f"plugins.{name}.enabled": False for name in ("raft", "gateway", "liveboard")},
            "plugins.frontrow.enabled": True,
            "plugins.frontrow.samples": False,
            "plugins.frontrow.public_url": self.url,
            f"plugins.{self._payer}.stripe_url": self.stripe.address,
            f"plugins.{self._payer}.stripe_key.env": "STRIPE_KEY",
            f"plugins.{self._payer}.stripe_webhook_secret.env": "STRIPE_WEBHOOK_SECRET",
            "plugins.frontrow.mail_server": f"127.0.0.1:{self.mail_port}",
            "plugins.frontrow.mail_security": "none",
            "plugins.frontrow.mail_from": "tickets@example.org",
        }
        if self.has_payment_plugin:
            values["plugins.frontrow.payment_plugin"] = "payments"
            values["plugins.payments.file"] = str(Path(__file__).parents[1] / "payment_plugin.py")
        return "".join(f"{name} = {json.dumps(value)}\n" for name, value in values.items())


@contextmanager
def running(folder: Path, checkout: Path, workers: int) -> Iterator[Servers]:
    """All servers for the block. `folder` needs a short path, because it holds Unix sockets."""
    # Postgres runs as another user when this one is root.
    folder.chmod(0o755)
    servers = Servers(folder, checkout, workers)
    with ExitStack() as stack:
        serving, _ = stack.enter_context(start_blocking_portal("trio")).start_task(servers.stripe.run)
        stack.callback(serving.cancel)
        mail = Controller(servers.mailbox, "127.0.0.1", servers.mail_port, ready_timeout=START_TIMEOUT_S)
        mail.start()
        stack.callback(mail.stop)
        servers.start_databases(stack)
        stack.enter_context(servers.killer)
        stack.callback(servers.stop_host)
        servers.start_host()
        yield servers


def _stop(process: subprocess.Popen[bytes], how: signal.Signals) -> None:
    process.send_signal(how)
    with suppress(subprocess.TimeoutExpired):
        process.wait(STOP_TIMEOUT_S)
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()
    remove_shared_memory(process.pid)


def _until(is_done: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + START_TIMEOUT_S
    while not is_done():
        if time.monotonic() > deadline:
            raise TimeoutError(f"{what} did not start within {START_TIMEOUT_S:.0f} s")
        time.sleep(0.1)
