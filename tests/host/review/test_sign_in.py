"""Who a configuration lets in. `check-config` asks no issuer."""

import pytest

from tests.host.review.kit import check, site_with, write

GOOGLE = {"issuer": "https://accounts.google.com"}
PROXY = {"client_id": None, "client_secret": None, "audience": "quartet"}


async def verdict_on(folder, keys):
    (folder / "secret").write_text("secret")
    usual = {"issuer": "https://id.example", "client_id": "quartet", "private_paths": ["/"]}
    usual["client_secret"] = {"file": str(folder / "secret")}
    section = {key: value for key, value in (usual | keys).items() if value is not None}
    return await check(write(folder, site_with(folder) | {"sign_in": section}))


@pytest.mark.parametrize(
    "keys",
    [
        {},
        {"issuer": "http://localhost:8080/realms/staff"},
        GOOGLE | {"allowed_emails": ["*"]},
        GOOGLE | {"private_paths": []},
        GOOGLE | {"allowed_emails": ["@example.org"], "admin_groups": ["a"], "email_groups": {"a": ["A@example.org"]}},
        {"allowed_groups": ["staff"], "unrenewable_session_max_age": "14d"},
        GOOGLE | {"allowed_groups": ["a"], "email_groups": {"a": ["@example.org"]}},
        {"allowed_emails": ["ada@example.org"], "email_groups": {"staff": ["@example.org"]}},
    ],
)
async def test_a_sound_configuration_gets_no_remark(tmp_path, keys):
    assert (await verdict_on(tmp_path, keys)).lines == []


@pytest.mark.parametrize(
    ("keys", "is_refused", "words"),
    [
        (GOOGLE, True, "every Google account"),
        ({"issuer": "https://accounts.google.com/"}, True, "every Google account"),
        (GOOGLE | PROXY, False, "every Google account"),
        (GOOGLE | {"allowed_emails": ["@Gmail.com"]}, True, "one by one"),
        (GOOGLE | {"allowed_emails": ["*"], "email_groups": {"a": ["@gmail.com"]}}, True, "one by one"),
        (GOOGLE | {"allowed_emails": ["*"], "admin_groups": ["admins"]}, False, "Google sends no groups"),
        ({"allowed_emails": ["*", "@example.org"]}, True, "limit nothing"),
        ({"allowed_emails": ["example.org"]}, True, '"@example.org"'),
        ({"allowed_emails": ["*@example.org"]}, True, '"@example.org"'),
        ({"allowed_emails": ["a@example.org, b@example.org"]}, True, "an address such as"),
        ({"allowed_emails": ["@example.org"], "email_groups": {"a": ["b@other.example"]}}, False, "does not admit it"),
        ({"email_groups": {"a": ["*"]}}, True, "an address such as"),
        ({"private_paths": [], "allowed_emails": ["@example.org"]}, False, "strangers can still use the site"),
        ({"private_paths": None}, True, "upgrades#the-host"),
        ({"private_paths": [], "allowed_groups": ["staff"]}, False, "strangers can still use the site"),
        (GOOGLE | {"allowed_groups": ["staff"]}, False, "Google sends no groups"),
        ({"unrenewable_session_max_age": "15d"}, True, "at most 14 days"),
        ({"client_secret": None}, True, "needs issuer, client_id and client_secret"),
        ({"client_id": None}, True, "needs issuer, client_id and client_secret"),
        ({"client_id": None, "client_secret": None}, True, "add client_id"),
        ({"token_header": "X-Token"}, True, "audience"),
        ({"scopes": ["email"]}, True, "openid"),
        ({"issuer": "http://id.example"}, False, "unencrypted"),
        ({"logout_url": "oauth2/sign_out"}, True, "a path such as"),
        (PROXY | {"token_header": "X-Token"}, False, "Sign out cannot end"),
    ],
)
async def test_a_doubtful_configuration_is_refused_or_noted(tmp_path, keys, is_refused, words):
    verdict = await verdict_on(tmp_path, keys)
    assert verdict.is_refused == is_refused
    assert words in verdict.text
