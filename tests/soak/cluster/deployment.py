"""Starts the manual's deployment from its files, on 127.0.0.1. Calls block."""

import os
import secrets
import shlex
import shutil
import ssl
import sys
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import Final

import trustme

from tests.ports import free_port
from tests.servers.redis_cluster import redis_cluster
from tests.soak.cluster.database import Database
from tests.soak.cluster.manual import adapted, settings_in
from tests.soak.cluster.programs import Program

WORKERS: Final = 2
"""Per host, as deploy/cluster/config.toml says."""
# What a distribution's nginx.conf puts around the manual's file.
_NGINX_MAIN: Final = """
daemon off; {user} pid {folder}/nginx.pid; error_log stderr warn;
events {{ worker_connections 1024; }}
http {{ access_log off; {temporary} {site} }}
"""


class Deployment:
    """Starts everything, and `stack` ends it. `sets` are further settings of the hosts, as for `quartet run --set`."""

    def __init__(self, folder: Path, stack: ExitStack, sets: Sequence[str]) -> None:
        self.folder = folder
        self.admin_token = secrets.token_hex(20)
        self.tls = ssl.create_default_context()
        self._redis_password = secrets.token_hex(16)
        operator_password = secrets.token_hex(16)
        passwords = {"OPERATOR_SECRET": operator_password, "REDIS_SECRET": self._redis_password}
        lines = map(shlex.split, adapted("redis.conf", {"10.0.2.1": "127.0.0.1"} | passwords).splitlines())
        options = [word for line in lines if line for word in (f"--{line[0]}", *line[1:])]
        self.redis = stack.enter_context(redis_cluster(3, 1, password=operator_password, options=options))
        self.database = Database(folder, stack)
        self.hosts = [self._host(f"host-{number}", sets) for number in (1, 2)]
        self.nginx = self._nginx()
        programs = [*self.hosts, self.nginx]
        for program in programs:
            stack.callback(program.kill)
        # Both hosts start at once, so they compete for the migrations.
        with ThreadPoolExecutor() as threads:
            list(threads.map(Program.start, programs))

    def _host(self, name: str, sets: Sequence[str]) -> Program:
        port, config = free_port(), self.folder / f"{name}.toml"
        names = dict.fromkeys(("10.0.0.1", "10.0.0.10", "quartet.example"), "127.0.0.1")
        config.write_text(adapted("config.toml", names | {"8000": port, "/var/lib/quartet": self.folder / name}))
        command = [sys.executable, "-P", "-m", "quartet", "run", "--config", str(config)]
        command += [word for item in sets for word in ("--set", item)]
        environment = {key: value for key, value in os.environ.items() if not key.startswith("QUARTET_")}
        return Program(
            name, self.folder, port, command, ready_line="Ready on", environment=environment | self._secrets()
        )

    def _secrets(self) -> dict[str, str]:
        ports = {f"10.0.1.{11 + place}:6432": pooler.port for place, pooler in enumerate(self.database.poolers)}
        ports |= {f"10.0.2.{1 + place}:6379": node.port for place, node in enumerate(self.redis.nodes[:3])}
        replacements = {example: f"127.0.0.1:{port}" for example, port in ports.items()} | {
            "ADMIN_SECRET": self.admin_token,
            "POSTGRES_SECRET": self.database.password,
            "REDIS_SECRET": self._redis_password,
        }
        return settings_in(adapted("secrets.env", replacements))

    def _nginx(self) -> Program:
        folder, port, authority = self.folder, free_port(), trustme.CA()
        authority.configure_trust(self.tls)
        certificate = authority.issue_cert("127.0.0.1")
        certificate.cert_chain_pems[0].write_to_path(folder / "fullchain.pem")
        certificate.private_key_pem.write_to_path(folder / "key.pem")
        replacements = {f"10.0.0.{1 + place}:8000": f"127.0.0.1:{host.port}" for place, host in enumerate(self.hosts)}
        replacements |= {"listen 443": f"listen 127.0.0.1:{port}", "quartet.example": "127.0.0.1"}
        site = adapted("nginx.conf", replacements | {"/etc/ssl/quartet.example": folder})
        kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        temporary = " ".join(f"{kind}_temp_path {folder}/nginx-{kind};" for kind in kinds)
        user = "user root;" if os.geteuid() == 0 else ""
        config = folder / "nginx.conf"
        config.write_text(_NGINX_MAIN.format(user=user, folder=folder, temporary=temporary, site=site))
        return Program("nginx", folder, port, [str(nginx_program()), "-p", folder, "-e", "stderr", "-c", config])


def nginx_program() -> str | None:
    """The path of nginx, None if this machine has none. Debian keeps it outside a user's PATH."""
    return shutil.which("nginx") or shutil.which("nginx", path="/usr/sbin")
