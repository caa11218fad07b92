"""No listing, error or log shows a password that somebody wrote into a URL, or a token that stood in a path."""

import io
import json
import logging
import uuid
from base64 import urlsafe_b64encode
from collections.abc import Iterator
from pathlib import Path

import pytest
import structlog
from hypothesis import given
from hypothesis import strategies as st
from pydantic import BaseModel

from host.base.crashes import first_line
from host.base.errors import ConfigError
from host.base.redaction import redact_path, redact_text, redact_url
from host.cli import main
from host.config.loading import effective, load_settings, plugin_config
from host.services.logs import configure_logging

MARK = "p4ss"


class Upstream(BaseModel):
    base_url: str = ""
    headers: dict[str, str] = {}


class Config(BaseModel):
    payment_url: str = ""
    hooks: list[str] = []
    upstreams: dict[str, Upstream] = {}


@pytest.mark.parametrize(
    ("url", "shown"),
    [
        ("http://127.0.0.1:8000/v1", "http://127.0.0.1:8000/v1"),
        ("https://user:p4ss@pay.example/v1", "https://user:***@pay.example/v1"),
        ("https://p4ss@errors.example/7", "https://***@errors.example/7"),
        ("https://x.example/v1?api-version=2024-06-01&key=p4ss", "https://x.example/v1?api-version=2024-06-01&key=***"),
        ("HTTPS://user:p4 ss@pay.example", "HTTPS://user:***@pay.example"),
    ],
)
def test_urls_are_shown_without_what_may_be_secret(url: str, shown: str) -> None:
    assert redact_url(url) == shown


def test_a_text_keeps_all_but_the_passwords_of_its_urls() -> None:
    assert redact_text('no answer from "redis://:p4ss@h/0", tried http://h/') == (
        'no answer from "redis://:***@h/0", tried http://h/'
    )


def test_no_plugins_settings_show_a_password(tmp_path: Path) -> None:
    path = tmp_path / "c.toml"
    path.write_text(
        f"""[plugins.x]
payment_url = "https://shop:{MARK} and more@pay.example"
hooks = ["https://a.example", "https://{MARK}@b.example"]
[plugins.x.upstreams.mine]
base_url = "https://api.example/v1?key={MARK}"
headers = {{ Authorization = "Bearer {MARK}", x-api-key = "{MARK}", accept = "text/plain" }}
"""
    )
    settings = load_settings(path, {})
    shown = effective(settings, {"x": Config})
    assert MARK not in json.dumps(shown)
    assert shown["plugins"]["x"]["hooks"][0] == "https://a.example"
    assert shown["plugins"]["x"]["upstreams"]["mine"]["headers"]["accept"] == "text/plain"
    assert MARK in json.dumps(effective(settings, {"x": Config}, redact=False))


def test_check_config_shows_the_built_in_plugins_addresses_without_passwords(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "c.toml"
    path.write_text(
        f"""[plugins.frontrow]
payment_url = "https://shop:{MARK}@pay.example"
[plugins.gateway.providers.mine]
base_url = "https://user:{MARK}@api.example/v1"
"""
    )
    for more in ([], ["--json"]):
        assert main(["check-config", "--show-effective", "--safe-mode", "--config", str(path), *more]) == 0
        printed = capsys.readouterr().out
        assert "pay.example" in printed
        assert MARK not in printed


def test_a_mistake_is_told_without_the_password_beside_it() -> None:
    class Strict(BaseModel):
        mode: int = 0

    settings = load_settings(None, {}, (f'plugins.x.mode="https://user:{MARK}@h/"',))
    with pytest.raises(ConfigError) as caught:
        plugin_config(settings, "x", Strict)
    assert "https://user:***@h/" in str(caught.value)


@given(st.binary(min_size=16, max_size=40))
def test_tokens_are_not_shown_in_paths(token: bytes) -> None:
    urlsafe = urlsafe_b64encode(token).decode().rstrip("=")
    for text in (token.hex(), str(uuid.UUID(bytes=token[:16]))):
        assert redact_path(f"/api/x/{text}/y") == "/api/x/…/y"
    # Of 128 random bits hardly any are written without a capital, a small letter or a digit.
    if any(map(str.isupper, urlsafe)) and any(map(str.islower, urlsafe)) and any(map(str.isdigit, urlsafe)):
        for text in (urlsafe, f"a.{urlsafe}", f"sk-quartet-{urlsafe}"):
            assert redact_path(f"/api/x/{text}") == "/api/x/…"


@pytest.mark.parametrize(
    "path",
    [
        "/",
        "/api/frontrow/events/17/best-available",
        "/writing/liveboard-realtime-crdt",
        "/assets/components/host-figures.js",
        "/v1/models/gpt-4o-mini-2024-07-18",
        "/liveboard/our-drawing-of-2026",
    ],
)
def test_other_paths_are_shown_whole(path: str) -> None:
    assert redact_path(path) == path


@pytest.fixture
def restored_logging() -> Iterator[None]:
    root = logging.getLogger()
    before, config = (root.handlers[:], root.level), structlog.get_config()
    yield
    for handler in root.handlers:
        handler.close()
    root.handlers[:], root.level = before
    structlog.configure(**config)


@pytest.mark.usefixtures("restored_logging")
@pytest.mark.parametrize("form", ["console", "json"])
def test_no_log_shows_the_password_of_a_url(form: str, tmp_path: Path) -> None:
    stream, crashes = io.StringIO(), tmp_path / "crashes.log"
    configure_logging(form, "debug", stream=stream, crash_file=crashes)  # type: ignore[arg-type]
    try:
        raise OSError(f"cannot connect to postgresql://u:{MARK}@h/db")
    except OSError:
        logging.getLogger("library").exception("lost https://u:%s@h/", MARK)
    for text in (stream.getvalue(), crashes.read_text()):
        assert "postgresql://u:***@h/db" in text
        assert MARK not in text


def test_a_plugins_failure_is_told_to_all_without_passwords() -> None:
    assert first_line(OSError(f"no way to redis://:{MARK}@h/0")) == "OSError: no way to redis://:***@h/0"
