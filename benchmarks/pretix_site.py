"""Installs and runs pretix, FrontRow's rival.

The site follows the manual's "Small-scale manual deployment": gunicorn, a Celery worker, and Redis for the cache, the
sessions and the tasks. It has no nginx and no cron job, logs only errors, and calls no other machine.
gunicorn has one worker per core and never replaces it. On two cores, that sold more than the manual's five workers.
"""

import os
import secrets
import socket
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from psycopg.conninfo import conninfo_to_dict

from benchmarks.gateway_rivals import FOLDER, START_S, RivalMissing, install_in_venv

VERSION: Final = "2026.10.1"
HOME: Final = FOLDER / "pretix"
API: Final = "/api/v1/organizers/theatre"

_WEB: Final = f"pretix.wsgi --name pretix --workers {os.cpu_count()} --log-level warning"
_BACKLOG: Final = 2048
"""This is gunicorn's default, which it does not apply to an inherited socket. A shorter queue drops connections."""
_WORKER: Final = "-A pretix.celery_app worker -l warning"
_CONFIG: Final = """
[pretix]
url=http://127.0.0.1:{port}
datadir={folder}
loglevel=ERROR
ecb_rates=off
[database]
backend=postgresql
name={dbname}
user={user}
password={password}
host={host}
port={database_port}
[mail]
host=127.0.0.1
port={mail_port}
[redis]
location=unix://{redis}?db=1
sessions=true
[celery]
backend=redis+socket://{redis}?virtual_host=2
broker=redis+socket://{redis}?virtual_host=3
"""
# The API can make neither an organiser nor its own first token. The first account has a well-known password.
_FIRST_STEPS: Final = """
import os, django
django.setup()
from django.core.management import call_command
from pretix.base.models import Organizer, User
from pretix.base.settings import GlobalSettingsObject
call_command("migrate", verbosity=0)
GlobalSettingsObject().settings.update_check_perform = False
User.objects.update(is_active=False)
team = Organizer.objects.create(name="Theatre", slug="theatre").teams.create(
    name="Shop", all_events=True, all_event_permissions=True, all_organizer_permissions=True)
team.tokens.create(name="Shop", token=os.environ["SHOP_TOKEN"])
"""


@dataclass(frozen=True, slots=True)
class Site:
    """`pids` are the parents of all its processes. The port takes connections before the workers have started."""

    port: int
    token: str
    pids: list[int]


def is_installed() -> bool:
    return any(HOME.glob(f"lib/*/site-packages/pretix-{VERSION}.dist-info"))


def install() -> None:
    """Install pretix unless it is there, and print the outcome."""
    try:
        if not is_installed():
            install_in_venv(HOME, f"pretix=={VERSION}", "gunicorn")
    except (subprocess.CalledProcessError, OSError) as error:
        print(f"pretix: NOT INSTALLED: {error}")
    else:
        print(f"pretix: installed, {HOME}")


@contextmanager
def running(postgres_url: str, redis_url: str, folder: Path) -> Iterator[Site]:
    """A site on an empty database and a Redis at a unix socket. Raises `RivalMissing`."""
    if not is_installed():
        raise RivalMissing(f"pretix {VERSION} is not installed: run make bench-peers")
    listener = socket.create_server(("127.0.0.1", 0), backlog=_BACKLOG)
    with listener, socket.socket() as no_mail, ExitStack() as stack:
        # The benchmark asks for no e-mail. A stray one is refused here, and reaches no mail server of this machine.
        no_mail.bind(("127.0.0.1", 0))
        port, token, database = listener.getsockname()[1], secrets.token_hex(32), conninfo_to_dict(postgres_url)
        ports = {"port": port, "mail_port": no_mail.getsockname()[1], "database_port": database.get("port", "")}
        values = {"password": "", **database, **ports}
        config = folder / "pretix.cfg"
        config.write_text(_CONFIG.format(folder=folder, redis=urlsplit(redis_url).path, **values))
        environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(folder),
            "PRETIX_CONFIG_FILE": str(config),
            "DJANGO_SETTINGS_MODULE": "pretix.settings",
            "SHOP_TOKEN": token,
        }

        def start(program: str, *arguments: str) -> "subprocess.Popen[bytes]":
            command = [str(HOME / "bin" / program), *arguments]
            process = subprocess.Popen(command, cwd=folder, env=environment, stdout=2, pass_fds=[listener.fileno()])
            stack.callback(process.wait, START_S)
            stack.callback(process.terminate)
            return process

        if start("python", "-c", _FIRST_STEPS).wait():
            raise SystemExit("pretix could not set up its database")
        worker = start("celery", *_WORKER.split())
        web = start("gunicorn", *_WEB.split(), "--bind", f"fd://{listener.fileno()}")
        yield Site(port, token, [worker.pid, web.pid])
        if worker.poll() is not None:
            raise SystemExit("the Celery worker of pretix has ended, so its work was not counted")
