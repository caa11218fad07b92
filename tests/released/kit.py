"""Opens the samples of data format 3 and later, and checks what all of them have."""

import json
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import httpx
import psycopg

from host.testing import started_host
from plugins.raft.process.local import LocalGroup, local_group
from tests.archives import unpack
from tests.plugins.liveboard.conftest import Client
from tests.released.reading import (
    ADMIN,
    CENTURY,
    board_as_page_reads_it,
    known_part,
    pdf_texts,
    quartet,
    upgraded_config,
)
from tests.servers.smtp import Controller
from tests.waiting import wait_until

API, OFFICE = "/api/frontrow", "/frontrow/office"
_SETTINGS = (
    "server.port=0",
    "plugins.frontrow.samples=false",
    "plugins.gateway.use_postgres=true",
    "plugins.gateway.providers_from_environment=false",
    f"plugins.gateway.batches.kept={CENTURY}",
    f"plugins.gateway.stored_responses.kept={CENTURY}",
    f"plugins.liveboard.site_ttl={CENTURY}",
)
_MORE_TIME = """
UPDATE frontrow.orders SET pay_by = now() + interval '1 hour', try_at = now() + interval '1 hour' WHERE id IN ({});
UPDATE gateway.batches SET about = about || jsonb_build_object('expires_at', extract(epoch FROM now())::bigint + 3600);
"""


class Samples:
    """The files of one format. `host` and `group` are what the release answered about its host and its Raft group."""

    def __init__(self, number: int) -> None:
        self.files = Path(__file__).parent / f"format_{number}"
        self.host, self.group = (json.loads((self.files / f"{name}.json").read_bytes()) for name in ("host", "raft"))
        self._dump = self.files / f"format-{number}.dump"

    def more_time(self, *orders: str) -> str:
        """SQL that gives these orders and the batch another hour. No setting extends their deadlines."""
        return _MORE_TIME.format(", ".join(f"'{self.host['orders'][name]}'" for name in orders))

    @contextmanager
    def site(self, folder: Path, postgres_url: str, redis_url: str, sql: str, *sets: str) -> Iterator[httpx.Client]:
        """The organiser's client of a host with the release's configuration, data folder and restored backup.

        `sql` runs before any migration, so it needs only the tables of this format.
        """
        config = upgraded_config(self.files / "config.toml", folder)
        unpack(self.files / "data-folder.tar.gz", folder)
        sets = (*_SETTINGS, *sets, f"data.dir={folder}", f"postgres.url={postgres_url}", f"redis.url={redis_url}")
        quartet("restore", self._dump, "--config", config, *(f"--set={item}" for item in sets))
        with psycopg.connect(postgres_url) as connection:
            connection.execute(sql)
        with (
            started_host(config, sets=sets) as host,
            httpx.Client(base_url=host.url, headers=ADMIN, timeout=60) as client,
        ):
            send_form(client, "/sign-in", name="organiser", password=self.host["password"])
            yield client

    def bearer(self, name: str) -> dict[str, str]:
        return {"authorization": f"Bearer {self.host['keys'][name]}"}

    def check_answers(self, site: httpx.Client) -> None:
        for path, released in self.host["answers"].items():
            today = site.get(path, headers=self.bearer("main") if path.startswith("/v1") else None).json()
            assert known_part(today, released) == released, path

    def check_invoices(self, site: httpx.Client) -> None:
        for name, released in self.host["invoices"].items():
            invoice = site.get(f"{OFFICE}/orders/{self.host['orders'][name]}/invoice.pdf")
            assert pdf_texts(invoice.content) == released, name

    def check_door(self, site: httpx.Client) -> None:
        def scan(code):
            body = {"device": str(uuid.uuid4()), "door": "East", "code": code}
            return site.post(f"/frontrow/door/api/events/{self.host['event']}/admissions", json=body).json()["verdict"]

        assert [scan(self.host[f"{name}_ticket"]) for name in ("used", "unused", "unused")] == [
            "used",
            "admitted",
            "used",
        ]

    def check_batch(self, site: httpx.Client) -> None:
        batch = self.host["batch"]

        def get(path):
            return site.get(f"/v1/{path}", headers=self.bearer("batches"))

        wait_until(lambda: get(f"batches/{batch['id']}").json()["status"] != "in_progress", interval_s=0.2)
        file = wait_until(lambda: get(f"batches/{batch['id']}").json()["output_file_id"])
        lines = [json.loads(line) for line in get(f"files/{file}/content").text.splitlines()]
        assert [line["custom_id"] for line in lines] == [f"line-{number}" for number in range(batch["lines"])]
        answers = {line["custom_id"]: line["response"]["body"]["id"] for line in lines}
        assert batch["answered"].items() < answers.items()

    def check_keys(self, site: httpx.Client) -> None:
        keys = {key["name"]: key for key in site.get("/api/gateway/keys").json()["keys"]}
        assert (keys["main"]["spent_usd"], keys["main"]["team"]) == (self.host["main_spent_usd"], "crew")
        assert site.get("/v1/models", headers=self.bearer("revoked")).status_code == 401

    async def check_board(self, site: httpx.Client, name: str) -> Client:
        """Returns the client that has loaded the board and drawn on it."""
        board = self.host["boards"][name]

        def get(path):
            return site.get(
                f"/api/liveboard/rooms/{board['room']}/{path}", headers={"x-liveboard-key": board["owner_key"]}
            )

        certificate = json.loads((self.files / f"certificate-{name}.json").read_bytes())
        assert known_part(get("certificate").json(), certificate) == certificate
        assert known_part(get("archive/0").json(), board["archive"]) == board["archive"]
        assert get(f"images/{board['image']}").status_code == board["image_status"]
        async with Client().connected(str(site.base_url), board["room"], key=board["edit_key"]) as client:
            assert client.board.digest.hex() == board["digest"]
            await client.draw()
            await client.saved()
        return client

    def check_page(self, name: str) -> None:
        released = self.host["boards"][name]["page"]
        assert known_part(board_as_page_reads_it(self.files, name), released) == released

    def check_raft_group(self, folder: Path) -> None:
        unpack(self.files / "raft-group.tar.gz", folder)
        with ExitStack() as stack:
            group = stack.push(LocalGroup(folder, 4, ("--group", "sample")))
            for number in (1, 2, 3):
                group.start(number)

            def roles():
                members = httpx.get(f"{group.urls[1]}/members", timeout=60).json()
                assert members["identity"] == self.group["identity"]
                return [member["role"] for member in members["members"]]

            assert roles() == ["voter", "voter", "voter", "learner"]
            group.start(4, "--join")
            wait_until(lambda: roles() == ["voter"] * 4)
            # The other two are a majority only with the new node.
            group.kill(1)
            assert stored(group.urls[4]) == self.group["kvs"]
            ask(f"{group.urls[4]}/v3/lease/revoke", {"ID": self.group["lease"]})
            assert stored(group.urls[4]) == [item for item in self.group["kvs"] if "lease" not in item]

    def check_raft_backup(self, folder: Path) -> None:
        node = ("--id", 1, "--peers", "1=127.0.0.1:0", "--data-dir", folder / "n1")
        quartet("raft", "restore", self.files / "raft-store.backup", *node, "--set", f"data.dir={folder / 'host'}")
        with local_group(folder, size=1) as group:
            assert stored(group.urls[1]) == self.group["kvs"]


def mail_settings(server: Controller) -> list[str]:
    return [
        f"plugins.frontrow.mail_server=127.0.0.1:{server.port}",
        "plugins.frontrow.mail_security=none",
        "plugins.frontrow.mail_from=tickets@example.org",
        "plugins.frontrow.public_url=https://tickets.example.org",
    ]


def hold(site: httpx.Client, event: int, *seats: int) -> httpx.Response:
    return site.post(f"{API}/holds", json={"event_id": event, "seats": seats})


def send_form(site: httpx.Client, page: str, action: str = "", **fields: object) -> None:
    """Send a form of a page of the office, which must accept it. `action` is the form's path below the page."""
    token = site.get(OFFICE + page).text.split('name="form_token" value="')[1].partition('"')[0]
    assert site.post(OFFICE + page + action, data={"form_token": token, **fields}).status_code == 303


def stored(url):
    return ask(f"{url}/v3/kv/range", {"key": "AA==", "range_end": "AA=="})["kvs"]


def ask(url, body):
    """Call etcd's API of a node, and repeat that while the group has no leader."""
    answer = wait_until(lambda: (given := httpx.post(url, json=body, timeout=60)).status_code != 503 and given)
    return answer.raise_for_status().json()
