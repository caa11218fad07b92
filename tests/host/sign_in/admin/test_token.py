"""The first start makes the admin token, and only its owner's commands and terminal see it."""

import os
import pty
import re
import select
import signal
import stat
import subprocess
import sys
from contextlib import contextmanager

import httpx
import pytest

from host.base.errors import HostError
from host.config.loading import load_settings
from host.sign_in.admin.token import make_token, read_signing_key, read_token
from host.testing import START_TIMEOUT_S, started_host
from tests.ports import free_port

SIGN_IN = "/-/admin/sign-in"


@pytest.fixture
def config(tmp_path):
    """A site without plugins and without `admin.token`, which logs all that it can."""
    lines = [f"server.port = {free_port()}", f'data.dir = "{tmp_path}/data"', 'log = {level="debug", access="full"}']
    lines += [f"plugins.{name}.enabled = false" for name in ("frontrow", "gateway", "liveboard", "raft")]
    (tmp_path / "config.toml").write_text("\n".join(lines))
    return tmp_path / "config.toml"


def admin(config, *words):
    command = [sys.executable, "-m", "host.cli", "admin", *words, "--config", config]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def printed(config, *words):
    done = admin(config, *words)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def status(url, token):
    return httpx.get(url, headers={"authorization": f"Bearer {token}"}).status_code


def use_link(link):
    address, code = link.split("#")
    return httpx.post(address, json={"link": code})


@contextmanager
def start_in_terminal(config, *options):
    """Gives what the start has printed."""
    ours, theirs = pty.openpty()
    command = [sys.executable, "-m", "host.cli", "run", "--config", config, *options]
    with subprocess.Popen(command, stdout=theirs, stderr=theirs) as process:
        try:
            shown = b""
            while b"Ready on" not in shown:
                assert select.select([ours], [], [], START_TIMEOUT_S)[0], shown
                shown += os.read(ours, 4096)
            yield shown.decode()
        finally:
            process.terminate()
    os.close(ours)
    os.close(theirs)


def test_first_start_makes_a_token_that_outlives_a_kill_and_reaches_no_log(config):
    with started_host(config) as first:
        token = printed(config, "token")
        link = printed(config, "link")
        assert httpx.get(f"{first.url}/-/admin").status_code == 401
        assert status(f"{first.url}/-/admin", token) == 200
        cookies = use_link(link).cookies
        first.signal(signal.SIGKILL)
        first.wait()
    with started_host(config) as second:
        assert status(f"{second.url}/-/admin", token) == 200
        assert httpx.get(f"{second.url}/-/admin", cookies=cookies).status_code == 200
        assert use_link(link).status_code == 403
    assert stat.S_IMODE((config.parent / "data" / "admin-token").stat().st_mode) == 0o600
    log = "".join(first.output + second.output)
    assert "quartet admin link" in log
    assert [secret for secret in (token, link.split("#")[1], f"{SIGN_IN}#", *cookies.values()) if secret in log] == []


@pytest.mark.slow
def test_new_token_ends_the_old_one_with_its_links_and_sessions(config):
    with started_host(config):
        token = printed(config, "token")
        link = printed(config, "link")
        cookies = use_link(printed(config, "link")).cookies
    (config.parent / "data" / "admin-token").unlink()
    with started_host(config) as host:
        assert status(f"{host.url}/-/admin", token) == 403
        assert httpx.get(f"{host.url}/-/admin", cookies=cookies).status_code == 401
        assert use_link(link).status_code == 403


@pytest.mark.slow
@pytest.mark.parametrize("workers", [1, 2])
def test_start_in_a_terminal_prints_a_link_that_works_once(config, workers):
    with start_in_terminal(config, "--quiet", "--set", f"server.workers={workers}") as shown:
        [link] = re.findall(rf"http\S+{SIGN_IN}#\S+", shown)
        statuses = [use_link(link).status_code for _ in range(6)]
    assert statuses == [200, 403, 403, 403, 403, 403]


@pytest.mark.slow
def test_json_log_gets_no_link_even_in_a_terminal(config):
    with start_in_terminal(config, "--log-format", "json") as shown:
        assert "quartet admin link" in shown
        assert SIGN_IN not in shown


@pytest.mark.slow
def test_scrapers_token_reads_the_metrics_of_a_private_site_and_nothing_else(config):
    with started_host(config, sets=('sign_in.private_paths=["/"]',)) as host:
        scraper = printed(config, "token", "--metrics")
        refusal = httpx.get(f"{host.url}/metrics")
        assert refusal.status_code == 401
        assert "quartet admin token --metrics" in refusal.text
        assert status(f"{host.url}/metrics", scraper) == 200
        assert status(f"{host.url}/metrics", printed(config, "token")) == 200
        assert status(f"{host.url}/-/plugins.json", scraper) == 401
        session = httpx.post(host.url + SIGN_IN, json={}, headers={"authorization": f"Bearer {scraper}"})
        assert session.status_code == 403


def test_command_before_the_first_start_says_what_makes_the_token(config):
    done = admin(config, "token")
    assert (done.returncode, done.stdout) == (1, "")
    assert "`quartet run` makes it" in done.stderr


def test_link_leads_through_a_proxy_and_below_the_path_prefix(config):
    make_token(load_settings(config, {}))
    assert f"/quartet{SIGN_IN}#" in printed(config, "link", "--set", "server.path_prefix=/quartet")
    assert printed(config, "link", "--url", "https://quartet.example/").startswith(f"https://quartet.example{SIGN_IN}#")


@pytest.mark.parametrize("content", [b"", b"\n", b"short", b"\xff" * 64])
def test_damaged_file_is_refused_by_name(config, content):
    settings = load_settings(config, {})
    make_token(settings)
    (config.parent / "data" / "admin-token").write_bytes(content)
    with pytest.raises(HostError, match="admin-token holds no admin token"):
        read_token(settings)


def test_start_closes_a_copied_file_to_other_users(config):
    settings = load_settings(config, {})
    make_token(settings)
    token = read_token(settings)
    file = config.parent / "data" / "admin-token"
    file.chmod(0o644)
    make_token(settings)
    assert (stat.S_IMODE(file.stat().st_mode), read_token(settings)) == (0o600, token)


def test_short_token_cannot_be_guessed_through_cookies(config):
    settings = load_settings(config, {"QUARTET__ADMIN__TOKEN": "secret"})
    make_token(settings)
    assert read_token(settings) == "secret"
    assert len(read_signing_key(settings)) > 64
