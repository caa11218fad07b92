"""Today's version opens the files of release 0.1.1 that need no database. `format_2/README.md` says what they are."""

import json
import shutil
import time
from pathlib import Path

import httpx
import pytest

from host.testing import host_process
from plugins.raft.process.local import local_group
from tests.archives import unpack
from tests.released.reading import board_as_page_reads_it, known_part, quartet
from tests.waiting import wait_until

pytestmark = pytest.mark.slow

FILES = Path(__file__).parent / "format_2"
BOARDS = json.loads((FILES / "liveboard.json").read_bytes())
GROUP = json.loads((FILES / "raft.json").read_bytes())["group"]
GROUP_OPTIONS = ("--group", "sample")
WAIT_S = 60


@pytest.mark.parametrize("name", BOARDS)
def test_page_shows_the_same_marks_and_comments_and_imports_the_export(name):
    today = board_as_page_reads_it(FILES, name)
    assert known_part(today, BOARDS[name]["page"]) == BOARDS[name]["page"]


@pytest.mark.parametrize("name", ["protected", "compacted"])
def test_certificate_is_verified(name):
    room = BOARDS[name]["answer"]
    report = quartet("liveboard", "verify", FILES / f"certificate-{name}.json", "--key", room["key"])
    assert room["digest"][:16] in report


def test_gateway_without_a_database_still_needs_a_key(tmp_path):
    extract("data-folder.tar.gz", tmp_path)
    with host_process({"gateway": {"providers_from_environment": False}}, data_dir=tmp_path) as host:
        assert httpx.get(f"{host.url}/v1/models", timeout=WAIT_S).status_code == 401


def test_raft_group_keeps_its_id_keys_lifetimes_and_sessions(tmp_path):
    extract("raft-group.tar.gz", tmp_path)
    with local_group(tmp_path, options=GROUP_OPTIONS) as group:
        # Node 3 was down during the last write.
        url = group.urls[3]
        assert ask("GET", f"{url}/members")["group"] == GROUP["id"]
        assert_has_released_keys(url)
        assert ask("GET", f"{url}/status")["term"] > GROUP["term"]

        for session in GROUP["sessions"]:
            headers = {"Raft-Session": str(session["session"]), "Raft-Sequence": "1"}
            key_url = f"{url}/kv/{session['key']}"
            ask("PUT", key_url, json={"value": "first"}, headers=headers)
            assert ask("GET", key_url)["value"] == "second", "a repeated command must not be applied again"
            ask("PUT", key_url, json={"value": "third"}, headers=headers | {"Raft-Sequence": "2"})
            assert ask("GET", key_url)["value"] == "third"

        # A node that today's version sets up in an empty folder must be accepted by the released group.
        group.kill(2)
        shutil.rmtree(tmp_path / "n2")
        group.start(2)
        wait_until(lambda: httpx.get(f"{group.urls[2]}/readyz", timeout=WAIT_S).is_success)
        assert ask("GET", f"{group.urls[2]}/kv/tail-once?stale=1")["value"] == "third"


def test_raft_backup_is_restored_with_keys_and_lifetimes(tmp_path):
    node = ("--id", 1, "--peers", "1=127.0.0.1:0", "--data-dir", tmp_path / "n1")
    quartet("raft", "restore", FILES / "raft-store.backup", *node, "--set", f"data.dir={tmp_path / 'host'}")
    with local_group(tmp_path, size=1) as group:
        assert_has_released_keys(group.urls[1])


def assert_has_released_keys(url: str) -> None:
    """The keys with short lifetimes were alive when the group stopped. They vanish only if their lifetimes are read."""
    ended = ["short-lifetime"]
    if time.time() > GROUP["long_lifetimes_end_after"]:
        ended += ["long-lifetime", "lifetime-renewed", "moved"]
    expected = {key: value for key, value in GROUP["keys"].items() if not key.endswith(tuple(ended))}

    def stored() -> dict[str, str]:
        return {item["key"]: item["value"] for item in ask("GET", f"{url}/kv?limit=1000")["items"]}

    wait_until(lambda: not any(key.endswith(tuple(ended)) for key in stored()))
    assert stored() == expected


def extract(name: str, folder: Path) -> None:
    unpack(FILES / name, folder)


def ask(method: str, url: str, **options: object) -> dict:
    """Send a request to a node, and repeat it while the group has no leader."""
    answers = []

    def is_answered() -> bool:
        answers.append(httpx.request(method, url, timeout=WAIT_S, follow_redirects=True, **options))
        return answers[-1].status_code != 503

    wait_until(is_answered)
    return answers[-1].raise_for_status().json()
