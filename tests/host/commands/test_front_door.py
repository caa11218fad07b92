"""`quartet doctor --url` tells another program from a host that lets everybody in."""

from functools import partial

import httpx
import pytest

from host.cli import main
from host.commands.doctor import front_door
from host.commands.doctor.access import check_public_url
from host.config.settings import Settings
from tests.host.review.kit import BUILT_IN


@pytest.mark.parametrize(
    ("body", "found"), [(b"", "not this host"), (b'{"administrator":true}', "everybody is an administrator")]
)
def test_status_200_counts_only_with_the_answer_of_a_host(monkeypatch, body, found):
    transport = httpx.MockTransport(lambda request: httpx.Response(200, content=body))
    monkeypatch.setattr(front_door, "open_outbound_client", partial(httpx.AsyncClient, transport=transport))
    assert found in check_public_url(Settings(), "http://127.0.0.1").found


def test_empty_address_is_a_failure_and_not_a_skipped_check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    switches = [f"--set=plugins.{name}.enabled=false" for name in BUILT_IN]
    assert main(["doctor", "--url=", "--set=server.port=0", *switches]) == 1
    assert "--url is malformed" in capsys.readouterr().out
