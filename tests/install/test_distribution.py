"""What is published: the wheel and the sdist are whole, and run where there is no checkout."""

import ast
import json
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import metadata
from pathlib import Path

import httpx
import pytest

from plugins.raft.process.local import LocalGroup
from tests import without_google
from tests.host.scratch import Scratch, make_scratch
from tests.host.site.manual_kit import assert_manual_is_whole
from tests.install.building import Built
from tests.install.machine import network_variables
from tests.plugins.raft.etcd.grpc_kit import connected
from tests.released import interface

STOP_TIMEOUT_S = 60
MODULE_IN_STRING = re.compile(r"(?:^|-m |from |import )((?:host|plugins)(?:\.\w+)+)(?=$|:|\.$| import| -|;|\n)")
NAMES_THAT_IMPORT_NOTHING = {
    # What another plugin failed to import.
    ("host/loader/discovery.py", "host.api"),
    # Sections of the configuration.
    ("plugins/gateway/admin/routes.py", "plugins.gateway.filters"),
    ("plugins/gateway/cache/semantic.py", "plugins.gateway.cache.semantic"),
}

IMPORT_ALL = """
import collections, importlib, sys
for name in sys.argv[1:]:
    parent, _, child = name.rpartition(".")
    before = vars(importlib.import_module(parent)).get(child) if parent else None
    importlib.import_module(name)
    after = vars(sys.modules[parent]).get(child) if parent else None
    assert before in (None, after), f"{name} has replaced {before!r}"
ours = {module for name, module in sys.modules.items() if name.startswith(("host", "plugins", "quartet"))}
files = collections.Counter(module.__file__ for module in ours if module.__file__)
assert max(files.values()) == 1, files.most_common(3)
print(len(files))
"""

PREPARED_INDEX = """
import pathlib, quartet
from quartet.host.site.manual import index_file, places
root = pathlib.Path(quartet.__file__).parent
print((root / index_file.prepared_path(places.Places(root))).exists())
"""

PROJECT_TEST = """\
import host.helper, host.settings.helper, host.errors, plugins.helper, web.helper
from quartet.testing import host_process, running_host


async def test_host_inside_the_test(tmp_path):
    async with running_host({"liveboard": {}}, data_dir=tmp_path) as running:
        assert (await running.http.get("/readyz")).status_code == 200
    assert host.helper.mine and plugins.helper.mine and web.helper.mine
    assert host.settings.helper.mine and host.errors.mine


def test_host_as_a_process(tmp_path):
    with host_process({"raft": {}}, data_dir=tmp_path) as running:
        assert running.url
"""


@pytest.fixture(autouse=True)
def without_checkout(monkeypatch: pytest.MonkeyPatch) -> None:
    """Whatever the tests themselves are run with, the environment of the wheel finds no checkout."""
    monkeypatch.delenv("PYTHONPATH", raising=False)


@pytest.fixture(scope="module")
def scratch(built: Built, tmp_path_factory: pytest.TempPathFactory) -> Scratch:
    """An environment with the wheel, and with this one's packages, of which the checkout is none."""
    scratch = make_scratch(tmp_path_factory.mktemp("installed"))
    (ours,) = scratch.folder.rglob("ours.pth")
    # A bare path is not searched for .pth files, which editable installs consist of.
    ours.write_text(sysconfig.get_path("purelib") + "\n")
    pip = [sys.executable, "-m", "pip", "--python", str(scratch.python), "--quiet", "--disable-pip-version-check"]
    options = ["--no-deps", "--no-index", "--no-compile", "--force-reinstall", "--root-user-action=ignore"]
    subprocess.run([*pip, "install", *options, str(built.wheel)], check=True, timeout=100)
    return scratch


@contextmanager
def running_in(folder: Path, scratch: Scratch) -> Iterator[tuple["subprocess.Popen[str]", str]]:
    """`quartet run` in `folder`, on a free port, for the block; and its URL."""
    command = [str(scratch.python.parent / "quartet"), "run", "--set", "server.port=0"]
    # The embedded servers are installed in the user's cache.
    environment = {name: os.environ[name] for name in ("HOME", "XDG_CACHE_HOME") if name in os.environ}
    environment |= {"PATH": "/usr/bin:/bin", **network_variables(), **without_google.VARIABLES}
    with subprocess.Popen(
        command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment
    ) as process:
        try:
            assert process.stdout is not None
            said = []
            for line in process.stdout:
                said.append(line)
                if line.startswith("Ready on "):
                    yield process, line.split()[2]
                    return
            raise AssertionError("the host did not become ready:\n" + "".join(said))
        finally:
            process.terminate()
            try:
                process.communicate(timeout=STOP_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                process.kill()


@pytest.mark.slow
def test_wheel_runs_without_the_checkout(scratch: Scratch) -> None:
    where = scratch.run(
        "-c", "from host import api; import quartet.plugins.raft as raft; print(api.__file__, raft.__file__)"
    )
    assert where.returncode == 0, where.stderr
    assert all(Path(path).is_relative_to(scratch.folder) for path in where.stdout.split()), where
    assert scratch.quartet("version").stdout.split()[:2] == ["quartet", metadata.version("quartet-host")]
    prepared = scratch.run("-c", PREPARED_INDEX)
    assert prepared.stdout.strip() == "True", prepared.stderr
    check = scratch.quartet("check-config")
    assert check.returncode == 0, check.stdout + check.stderr


@pytest.mark.slow
async def test_a_raft_node_of_the_wheel_serves_grpc(
    scratch: Scratch, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "executable", str(scratch.python))
    monkeypatch.chdir(tmp_path)
    with LocalGroup(tmp_path, 1) as group, connected(group.urls[group.leader()]) as client:
        assert (await client.ask("Put", key=b"a")).header.revision == 2


@pytest.mark.slow
def test_mypy_finds_the_types_of_the_extension_modules(scratch: Scratch, tmp_path: Path) -> None:
    names = {"gateway": "Filter", "frontrow": "FrontRow", "liveboard": "Boards"}
    lines = [f"from plugins.{system}.extension import {name}\n{name}.absent\n" for system, name in names.items()]
    (tmp_path / "mine.py").write_text("".join(lines))
    command = [scratch.python, "-m", "mypy", "--strict", "mine.py"]
    said = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    assert said.count('has no attribute "absent"') == said.count("error:") == len(names), said


@pytest.mark.slow
def test_examples_of_extensions_pass_their_tests_on_the_wheel(scratch: Scratch, built: Built, tmp_path: Path) -> None:
    examples = shutil.copytree(built.source / "examples" / "extensions", tmp_path / "extensions")
    (examples / "pytest.ini").write_text("[pytest]\ntrio_mode = true\n")
    tests = scratch.pytest(examples)
    assert tests.returncode == 0, tests.stdout + tests.stderr
    assert "skipped" not in tests.stdout


def test_run_in_an_empty_folder_serves_pages_and_assets(scratch: Scratch, tmp_path: Path) -> None:
    browser = {"accept": "text/html"}
    with running_in(tmp_path, scratch) as (process, url), httpx.Client(base_url=url, timeout=60) as client:
        assert client.get("/readyz?verbose").status_code == 200
        for page in ("/", "/frontrow", "/raft-lab", "/liveboard", "/gateway", "/-/plugins", "/-/docs"):
            answer = client.get(page, headers=browser)
            assert answer.status_code == 200, f"{page}: {answer.text[:500]}"
            assert "<!doctype html>" in answer.text.lower(), page
        for source in ("host/runtime/supervisor.py", "quartet_raft/core/node.py"):
            assert client.get(f"/writing/source/{source}", headers=browser).status_code == 200, source
        article = client.get("/writing/frontrow-no-double-booking", headers=browser).text
        assert '<span class="k">SELECT</span>' in article
        assert "sold to Ada and Ben" in article
        assert_manual_is_whole(client)
        for asset in ("/assets/tokens.css", "/assets/theme-boot.js", "/gateway/gateway.js"):
            assert client.get(asset).status_code == 200, asset
        process.terminate()
        process.communicate(timeout=STOP_TIMEOUT_S)
        assert process.returncode == 0


@pytest.fixture(params=["packages", "folders"])
def project(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """Somebody's project, whose folders have the names of ours, with an `__init__.py` in each or without."""
    for name in ("host", "plugins", "web"):
        (tmp_path / name / "helper").mkdir(parents=True)
        (tmp_path / name / "helper" / "__init__.py").write_text("mine = True\n")
        if request.param == "packages":
            (tmp_path / name / "__init__.py").touch()
    (tmp_path / "host" / "settings").mkdir()
    for name in ("settings/helper.py", "errors.py"):
        (tmp_path / "host" / name).write_text("mine = True\n")
    (tmp_path / "test_mine.py").write_text(PROJECT_TEST)
    (tmp_path / "pytest.ini").write_text("[pytest]\ntrio_mode = true\n")
    return tmp_path


@pytest.mark.slow
def test_project_with_folders_of_the_same_names_has_both(project: Path, scratch: Scratch) -> None:
    tests = scratch.pytest(project)
    assert tests.returncode == 0, tests.stdout + tests.stderr
    assert "2 passed" in tests.stdout
    listed = scratch.run("-m", "quartet", "plugins", "list", "--json", cwd=project)
    assert listed.returncode == 0, listed.stderr
    found = {plugin["name"]: plugin["state"] for plugin in json.loads(listed.stdout)["plugins"]}
    assert found == dict.fromkeys(("frontrow", "gateway", "liveboard", "raft"), "enabled")


@pytest.mark.slow
def test_documented_modules_keep_their_short_names(scratch: Scratch) -> None:
    program = (
        "import host.api, host.testing, quartet.api, quartet.testing, quartet.host.api\n"
        "assert host.api is quartet.api is quartet.host.api\n"
        "assert host.testing is quartet.testing\n"
    )
    done = scratch.run("-c", program)
    assert done.returncode == 0, done.stderr
    for module in ("host.cli", "plugins.gateway.simulated", "plugins.raft.lab.sameness", "plugins.raft.process.chaos"):
        done = scratch.run("-m", module, "--help")
        assert (done.returncode, done.stdout[:6]) == (0, "usage:"), module + done.stderr


@pytest.mark.slow
def test_every_module_imports_under_both_names_and_none_is_loaded_twice(scratch: Scratch, built: Built) -> None:
    files = [file for top in ("host", "plugins") for file in (built.source / top).rglob("*.py")]
    paths = [file.relative_to(built.source).with_suffix("") for file in files]
    short = [".".join(path.parts) for path in paths if not {"__init__", "__main__", "template"} & set(path.parts)]
    done = scratch.run("-c", IMPORT_ALL, *short, *(f"quartet.{name}" for name in short))
    assert done.returncode == 0, done.stderr
    assert int(done.stdout) > 700


@pytest.mark.slow
def test_wheel_keeps_every_released_name_and_public_signature(scratch: Scratch) -> None:
    done = scratch.run("-P", interface.__file__)
    assert (done.returncode, done.stdout) == (0, ""), done.stderr


@pytest.mark.slow
def test_downloader_of_the_wheel_works_in_a_folder_with_packages_of_our_names(scratch: Scratch, tmp_path: Path) -> None:
    for name in ("host", "quartet"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "__init__.py").touch()
    program = (
        "import pathlib; from quartet.host.services.embedded import conda_forge\n"
        "conda_forge.PROGRAMS = pathlib.Path('programs').absolute()\n"
        "print(conda_forge.install('valkey-server', 9))"
    )
    done = scratch.run("-P", "-c", program, cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    assert Path(done.stdout.strip(), "valkey-server").is_file()


def test_wheel_differs_from_the_checkout_only_in_import_statements(built: Built) -> None:
    with zipfile.ZipFile(built.wheel) as archive:
        for path in our_modules(built.source):
            name = str(path.relative_to(built.source))
            packed = archive.read(name if name.startswith("quartet") else f"quartet/{name}").decode()
            short = re.sub(r"(?m)^( *from )quartet\.(?=(host|plugins)\b)", r"\1", packed)
            assert short == path.read_text("utf-8"), name


@pytest.mark.slow
def test_no_string_names_a_module_that_the_wheel_renames(built: Built) -> None:
    """Build such a name from `__package__`. A project's own `host` or `plugins` would answer to the short one."""
    found = set()
    for path in our_modules(built.source):
        nodes = list(ast.walk(ast.parse(path.read_text("utf-8"))))
        docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
        for node in nodes:
            if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings:
                for name in MODULE_IN_STRING.findall(node.value):
                    target = built.source / name.replace(".", "/")
                    if target.is_dir() or target.with_suffix(".py").is_file():
                        found.add((str(path.relative_to(built.source)), name))
    assert found == NAMES_THAT_IMPORT_NOTHING


def our_modules(source: Path) -> list[Path]:
    return [path for top in ("host", "plugins", "quartet", "quartet_raft") for path in (source / top).rglob("*.py")]


def test_wheel_says_that_quartet_is_a_beta(built: Built) -> None:
    (wheel,) = metadata.distributions(path=[str(built.wheel)])
    assert "Development Status :: 4 - Beta" in wheel.metadata.get_all("Classifier", [])
    assert "**Quartet is a beta.** We know of no use in production." in wheel.metadata["Description"]


def test_sdist_and_wheel_are_whole_and_hold_nothing_that_was_left_lying_about(built: Built) -> None:
    tops = {path.name for path in built.source.iterdir()}
    assert {"LICENSE", "README.md", "config.toml", "examples", "tests"} <= tops
    assert tops.isdisjoint({"data", "node_modules", ".venv", ".cache", ".grimp_cache"})
    with zipfile.ZipFile(built.wheel) as archive:
        packed = set(archive.namelist())
    files = [path for top in ("host", "plugins", "web") for path in (built.source / top).rglob("*") if path.is_file()]
    assert {f"quartet/{path.relative_to(built.source)}" for path in files} | {"quartet/host/config.toml"} <= packed
    assert {"quartet/py.typed", "quartet/web/layout.html", "quartet/web/assets/tokens.css"} <= packed
    tops = {name.partition("/")[0] for name in packed if ".dist-info/" not in name}
    assert tops == {"quartet", "quartet_raft", "quartet_short_names.pth"}
    assert [name for name in packed if "__pycache__" in name] == []
