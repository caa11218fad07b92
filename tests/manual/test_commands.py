"""The manual's commands work as typed, in the order of the index, on a new host.

Each test also does what the pages expect of the reader between the commands, such as writing a file or copying an id.
"""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest
from psycopg.conninfo import make_conninfo

from host.services.embedded.binaries import find_postgres
from host.services.embedded.owner import server_user
from host.testing import ADMIN_HEADERS, HostProcess, host_process
from tests.manual.left_out import LEFT_OUT
from tests.manual.machines import Machines
from tests.manual.pages import blocks, commands, read
from tests.manual.reader import Reader
from tests.needs import needed
from tests.waiting import PATIENCE_S, wait_until


@pytest.fixture(scope="module")
def host(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostProcess]:
    sets = ("plugins.gateway.providers_from_environment=false",)
    with host_process(data_dir=tmp_path_factory.mktemp("manual"), sets=sets) as process:
        yield process


@pytest.fixture
def api(host: HostProcess) -> Iterator[httpx.Client]:
    hooks = {"response": [httpx.Response.raise_for_status]}
    with httpx.Client(
        base_url=f"{host.url}/api", timeout=PATIENCE_S, trust_env=False, headers=ADMIN_HEADERS, event_hooks=hooks
    ) as client:
        yield client


@pytest.fixture
def reader(host: HostProcess, tmp_path: Path) -> Iterator[Reader]:
    needed("curl", "apt install curl")
    port = httpx.URL(host.url).port
    (tmp_path / "config.toml").write_text(host.config.read_text().replace("port = 0", f"port = {port}"))
    reader = Reader(tmp_path)
    reader.environment["QUARTET_CONFIG"] = str(tmp_path / "config.toml")
    reader.addresses["127.0.0.1:8000"] = f"127.0.0.1:{port}"
    yield reader
    reader.kill_started()


def test_operating(reader: Reader) -> None:
    """The host's embedded Postgres stands for the reader's own."""
    sockets = reader.run("echo 'SHOW unix_socket_directories' | quartet psql -- -At").strip('"\n')
    reader.environment |= {
        "PATH": f"{find_postgres(server_user(), None).folder}:{reader.environment['PATH']}",
        "QUARTET_POSTGRES_URL": make_conninfo(host=sockets, user="quartet", dbname="quartet"),
        "PGHOST": sockets,
        "PGUSER": "quartet",
    }
    for command in reader.follow("operating"):
        reader.run(command)
    reader.run("psql -d restored -c 'SELECT FROM frontrow.events'")


def test_frontrow(reader: Reader, api: httpx.Client) -> None:
    venue = wait_until(lambda: api.get("/frontrow/venues").json()["venues"], "a sample venue")[0]
    plan = api.get(f"/frontrow/venues/{venue['id']}").json()
    (reader.folder / "plan.json").write_text(json.dumps(plan | {"name": "Our hall"}))
    for command in reader.follow("frontrow"):
        if "ORDER" in command:
            wish = {"event_id": reader.values["EVENT"], "seats": [reader.values["SEAT"]]}
            token = api.post("/frontrow/holds", json=wish | {"buyer": "Ada"}).json()["token"]
            order = api.post("/frontrow/orders", json={"token": token, "buyer": "Ada"}).json()["id"]
            if "refund" in command:
                api.post(f"/frontrow/orders/{order}/payment", json={"card": "ok"})
            reader.values["ORDER"] = order
        output = reader.run(command, typed="correct horse battery\n")
        if command.startswith("quartet frontrow events"):
            [reader.values["EVENT"]] = (each["id"] for each in json.loads(output) if each["name"] == "Closing night")
        elif command.endswith("/seats"):
            reader.values["SEAT"] = json.loads(output)["seats"][0]["id"]
    assert (reader.folder / "orders.csv").read_text()


def test_raft(reader: Reader, api: httpx.Client) -> None:
    needed("openssl", "apt install openssl")
    recording = api.post("/raft/recordings", json={}).json()
    (reader.folder / "FILE").write_bytes(api.get(f"/raft/recordings/{recording['id']}/file").content)
    machines = Machines(reader)
    for command in reader.follow("raft"):
        if new := re.search(r"member (?:add|replace) (\d) 10\.0\.0\.(\d)", command):
            machines.join(int(new[1]), int(new[2]))
        elif command.startswith("quartet raft recover"):
            reader.kill_started()
        elif reader.page == "raft/etcd.md" and machines.options:
            # This page assumes nodes without the certificates that an earlier page has added.
            machines.start_group(machines.first_command)
        elif "branch ID" in command:
            reader.values |= {"ID": recording["id"], "STEP": recording["steps"] - 1}
        elif "JUMP" in command:
            ask = "quartet raft restore store.backup --id 1 --peers 1=10.0.0.1:7101,2=10.0.0.2:7101 --data-dir unused"
            reader.values["JUMP"] = reader.run(f"{ask} 2>&1 | tail -n 1").split()[-1]
        elif "PASSWORD" in command:
            reader.values["PASSWORD"] = (reader.folder / "users").read_text().strip().partition(":")[2]

        if command.startswith("quartet raft node"):
            machines.start_group(command)
        elif command.startswith("curl -N"):
            reader.start(command, shows='"events"')
        elif "/auth/authenticate" in command:
            reader.values["TOKEN"] = json.loads(machines.run(command))["token"]
        else:
            output = machines.run(command)
            assert output or not command.startswith("curl"), f"`{command}` shows nothing"


def test_liveboard(reader: Reader, api: httpx.Client) -> None:
    reader.environment["TOKEN"] = reader.run("quartet admin token").strip()
    room = api.post("/liveboard/rooms", json={}).json()
    key = {"x-liveboard-key": room["edit_key"]}
    certificate = api.get(f"/liveboard/rooms/{room['room']}/certificate", headers=key)
    (reader.folder / "board.json").write_bytes(certificate.content)
    for command in reader.follow("liveboard"):
        if "ROOM" in command:
            reader.values["ROOM"] = api.post("/liveboard/rooms", json={}).json()["room"]
        reader.run(command)


def test_gateway(reader: Reader) -> None:
    [prices] = (block for block in blocks("json", read("gateway/prices.md")) if '"models"' in block)
    (reader.folder / "prices.json").write_text(prices)
    keys: list[str] = []
    for command in reader.follow("gateway"):
        if "Bearer KEY" in command:
            reader.values["KEY"] = keys[-1]
        output = reader.run(command)
        keys += re.findall(r"sk-quartet-[\w-]{20,}", output)
        if '"stream": true' in command:
            assert output.startswith("data: {")
            assert output.endswith("data: [DONE]\n\n")


def test_commands_that_are_left_out() -> None:
    count = sum(each.startswith(tuple(starts)) for page, starts in LEFT_OUT.items() for each in commands(read(page)))
    pytest.skip(f"NOT RUN: {count} commands of the manual; tests/manual/left_out.py has the reason for each")
