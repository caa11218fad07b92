"""The form that signs out a browser whose sign-in has ended, after Back."""

import pytest

from host.testing import host_process
from tests.host.sign_in.openid.kit import certified_provider

pytestmark = pytest.mark.browser


@pytest.fixture
def site_url(postgres_url, redis_server_url, tmp_path):
    servers = {"postgres_url": postgres_url, "redis_url": redis_server_url}
    with (
        certified_provider(tmp_path) as provider,
        host_process({"liveboard": {}}, data_dir=tmp_path / "host", sets=provider.sets(tmp_path), **servers),
    ):
        yield f"http://127.0.0.1:{provider.host_ports[0]}"


def test_browser_signs_out_after_back(hand, page, site_url):
    """Forms: signed_out:post"""
    page.context.add_cookies([{"name": "quartet_sign_in_session", "value": "ended", "url": site_url}])
    hand.visit("/-/sign-out")
    hand.visit("/livez")
    hand.back()
    hand.send("main form button")
    assert "quartet_sign_in_session" not in [each["name"] for each in page.context.cookies()]
