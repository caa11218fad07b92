"""One Keycloak for this folder, because its start takes longer than most tests."""

import pytest

from tests.browser.clients import sign_in_stack as stack
from tests.not_run import COULD_NOT_RUN


@pytest.fixture(scope="package")
def issuer(tmp_path_factory):
    if not (stack.KEYCLOAK.exists() and stack.PROXY.exists()):
        pytest.skip(f"{COULD_NOT_RUN}Keycloak and oauth2-proxy are not installed: make test-clients-sign-in")
    with stack.keycloak(tmp_path_factory.mktemp("keycloak")) as url:
        yield url
