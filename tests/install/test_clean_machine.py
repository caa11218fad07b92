"""Quartet is installed in each documented way on a machine that has nothing of it, and serves there.

The machine has the newest Python alone, and no Rust.
These tests use the package indexes: pip installs the dependencies, and the first start downloads the servers.
"""

import configparser
import json
import re
import shlex
from pathlib import Path

import pytest

from tests.install.kit import assert_four_proofs_pass
from tests.install.machine import PYTHON, Machine
from tests.manual.pages import commands, read
from tests.needs import needed

pytestmark = [pytest.mark.long, pytest.mark.timeout(1200)]

FIXTURE_TEST = """
def test_servers(postgres_url, redis_url):
    assert postgres_url and redis_url
"""


def manual_commands(heading):
    """The commands of that section of the installation guide, up to the next heading."""
    section = read("operating/install.md").partition(f"# {heading}\n")[2].partition("\n#")[0]
    found = list(commands(section))
    assert found, f"install.md has no commands under {heading!r}"
    return found


def test_wheel_runs_all_proofs_commands_and_a_new_plugin(machine, built):
    machine.copy(built.wheel, f"/srv/{built.wheel.name}")
    machine.log_in_as_new_user()
    for line in manual_commands("Install from a wheel"):
        machine.run("cd /srv; " + line.replace("/opt/quartet", "~/.local"))
    machine.run("mkdir site")
    machine.directory += "/site"

    with machine.serving("quartet run") as client:
        assert_four_proofs_pass(client)
        admin = {"authorization": f"Bearer {machine.run('quartet admin token').strip()}"}
        second_host = client.post("/api/frontrow/chaos", json={"fault": "host-kill"}, headers=admin)
        assert second_host.status_code == 200, second_host.text
        assert second_host.json()["verdict"] == "holds"
    programs = machine.path("/home/visitor/.cache/quartet/programs")
    assert sorted(path.name.split("-")[0] for path in programs.glob("*.installed")) == ["postgresql", "valkey"]

    machine.run("quartet new-plugin weather && quartet plugins install ./weather && quartet plugins check weather")
    with machine.serving("quartet run --set server.workers=2 --set plugins.weather.enabled=true") as client:
        assert_four_proofs_pass(client)
        assert "\nquartet_workers 2" in client.get("/metrics", headers=admin).text
        assert client.get("/api/weather").status_code == 200

    machine.run("quartet doctor --set server.port=0")
    assert json.loads(machine.run("quartet frontrow stampede"))["booked"] == 1
    machine.run("quartet dump backup && quartet restore backup --set data.dir=restored")
    runs = "quartet psql -c 'SELECT count(*) FROM frontrow.runs'"
    assert machine.run(f"{runs} --set data.dir=restored") == machine.run(runs)
    assert json.loads(machine.run("python -m plugins.raft.process.chaos --seconds 3"))["verdict"] == "holds"

    machine.path("/home/visitor/site/weather/tests/test_servers.py").write_text(FIXTURE_TEST)
    machine.run("pip install pytest pytest-trio && pytest weather")


def test_pipx_commands_of_the_manual_install_from_a_git_url(machine, built):
    needed("pipx", "apt install pipx")
    needed("git", "apt install git")
    machine.copy(built.source, "/srv/quartet")
    machine.run("cd /srv/quartet; git init -q; git add .; git -c user.name=x -c user.email=x@example.org commit -qm x")
    commit = machine.run("git -C /srv/quartet rev-parse --short=12 HEAD").strip()
    machine.run("git config --system safe.directory '*'")
    machine.log_in_as_new_user()
    for line in manual_commands("Install from Git with pipx")[1:]:
        machine.run(line.replace("URL", "file://localhost/srv/quartet").replace("COMMIT", commit))
    machine.run("mkdir site")
    machine.directory += "/site"
    with machine.serving("quartet run") as client:
        assert_four_proofs_pass(client)


@pytest.mark.parametrize("machine", [PYTHON], indirect=True, ids=["python of the image"])
def test_commands_of_the_container_file_build_and_serve(machine, built):
    """No container engine runs here: each stage is a clean machine, which has this Python instead of the image's."""
    text = (built.source / "deploy" / "Containerfile").read_text().replace("\\\n", "")
    first_stage, stage, kept = machine, None, {}
    for instruction, rest in re.findall(r"^([A-Z]+) (.*)$", text, re.MULTILINE):
        if instruction == "FROM":
            stage = Machine(machine.root.with_name("image")) if stage else first_stage
        elif instruction == "COPY" and rest.startswith("--from=build"):
            _, source, target = rest.split()
            stage.copy(first_stage.path(source), target)
        elif instruction == "COPY":
            *sources, target = rest.split()
            for source in sources:
                stage.copy(built.source / source, target + Path(source).name if target.endswith("/") else target)
        elif instruction == "RUN":
            stage.run(rest)
        elif instruction == "USER":
            stage.user = rest
        elif instruction == "WORKDIR":
            stage.directory = rest
        elif instruction == "ENV":
            stage.environment |= dict(item.split("=", 1) for item in rest.split())
        elif instruction in ("ENTRYPOINT", "CMD", "HEALTHCHECK"):
            kept[instruction] = shlex.join(json.loads(rest[rest.index("[") :]))
        else:
            assert instruction in ("VOLUME", "EXPOSE", "STOPSIGNAL")
    with stage.serving(f"{kept['ENTRYPOINT']} {kept['CMD']}") as client:
        assert_four_proofs_pass(client)
        stage.run(kept["HEALTHCHECK"].replace(":8000/", f":{client.base_url.port}/"))


def test_commands_of_the_systemd_recipe_install_and_serve(machine, built):
    """No systemd runs here: the test applies the unit's user, folders, secrets, umask and read-only file system."""
    machine.copy(built.source, "/srv/quartet")
    machine.directory = "/srv/quartet"
    # Another test, or a developer, may use the default port.
    machine.environment = {"QUARTET__SERVER__PORT": "0"}
    for line in manual_commands("Install from a checkout") + manual_commands("systemd"):
        if not line.startswith("systemctl "):
            machine.run(line)
    machine.run("cd /; rm -r /srv/quartet")

    units = configparser.ConfigParser(interpolation=None)
    units.read(machine.path("/etc/systemd/system/quartet.service"))
    unit = units["Service"]
    machine.directory = "/"
    folders = {"State": f"/var/lib/{unit['StateDirectory']}", "Runtime": f"/run/{unit['RuntimeDirectory']}"}
    for kind, folder in folders.items():
        machine.run(f"install -d -m {unit[f'{kind}DirectoryMode']} {folder}; chown -R {unit['User']}: {folder}")
    secrets = machine.path(unit["EnvironmentFile"].lstrip("-")).read_text()
    machine.environment = dict(line.split("=", 1) for line in secrets.splitlines())
    machine.user, machine.directory = unit["User"], unit["WorkingDirectory"]
    machine.writable = [*folders.values(), "/tmp"]
    machine.run(unit["ExecStartPre"])
    with machine.serving("sh -c " + shlex.quote(f"umask {unit['UMask']}; exec {unit['ExecStart']}")) as client:
        assert_four_proofs_pass(client)
