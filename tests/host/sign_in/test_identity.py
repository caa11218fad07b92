import pytest
from structlog.testing import capture_logs

from host.base.errors import HttpProblem
from host.config.settings import SignInSettings
from host.sign_in.identity import identity_in
from host.testing import running_host
from tests.host.sign_in.kit import plugin_file, proxy_sets, signed_in, simulated_issuer

GOOGLE = "https://accounts.google.com"
OTHER = "https://id.example"


def identity_of(claims, issuer=OTHER, **keys):
    return identity_in({"sub": "1", **claims}, SignInSettings(issuer=issuer, audience="quartet", **keys), known_at=5.0)


@pytest.mark.parametrize(
    ("issuer", "email", "claims", "is_listed"),
    [
        (OTHER, "ADA@work.example", {}, True),
        (OTHER, "ada@work.example", {"email_verified": "true"}, True),
        (OTHER, "Guest@home.example", {}, True),
        (OTHER, "other@home.example", {}, False),
        (OTHER, "ada@work.example", {"email_verified": "false"}, False),
        (OTHER, "ada@work.example", {"email_verified": None}, False),
        (OTHER, "ada@sub.work.example", {}, False),
        (OTHER, "ada@homework.example", {}, False),
        (OTHER, "ada@work.example.net", {}, False),
        (OTHER, '"ada@work.example"@other.example', {}, False),
        (OTHER, "ada@wor\N{KELVIN SIGN}.example", {}, False),
        (OTHER, "work.example", {}, False),
        (OTHER, ["ada@work.example"], {}, False),
        (GOOGLE, "ada@work.example", {"hd": "work.example"}, True),
        (GOOGLE, "ada@work.example", {}, False),
        (GOOGLE, "guest@home.example", {}, True),
    ],
)
def test_only_a_verified_address_on_the_list_is_admitted_or_gets_a_group(issuer, email, claims, is_listed):
    claims = {"name": "Ada", "email": email, "email_verified": True, "groups": ["own"]} | claims
    entries = ["@Work.example", "guest@home.example"]
    groups = identity_of(claims, issuer, email_groups={"staff": entries}, allowed_emails=["*"]).person.groups
    assert groups == (("own", "staff") if is_listed else ("own",))
    if is_listed:
        assert identity_of(claims, issuer, allowed_emails=entries).person.id == "1"
    else:
        with pytest.raises(HttpProblem, match="403"):
            identity_of(claims, issuer, allowed_emails=entries)


def test_a_table_of_roles_counts_only_the_granted_ones():
    assert identity_of({"groups": {"staff": {"1": "work.example"}, "admins": False}}).person.groups == ("staff",)


def test_groups_that_the_provider_has_left_out_are_no_news():
    assert identity_of({}).known_at == 5.0
    assert identity_of({"_claim_names": {"groups": "src1"}}).known_at is None


@pytest.mark.parametrize("overage", [{"_claim_names": {"groups": "src1"}}, {"hasgroups": True}])
async def test_groups_that_were_too_many_for_the_token_are_reported(tmp_path, overage):
    with pytest.raises(HttpProblem, match="because there are too many"):
        identity_of(overage, allowed_groups=["staff"])
    assert identity_of(overage | {"groups": ["staff"]}).groups_gap == ""
    with simulated_issuer() as issuer, capture_logs() as logs:
        headers = {"authorization": f"Bearer {issuer.token(**overage)}"}
        async with running_host({}, data_dir=tmp_path, sets=(*issuer.sets, "sign_in.private_paths=[]")) as host:
            for _ in range(2):
                assert "too many" in (await host.http.get("/-/person", headers=headers)).json()["missing_groups"]
    assert [line["event"] for line in logs].count("a person's groups are unknown") == 1


def test_with_both_lists_a_person_needs_an_address_and_a_group():
    keys = {"allowed_emails": ["@work.example"], "allowed_groups": ["staff", "guests"]}
    keys["email_groups"] = {"guests": ["guest@work.example"]}
    verified = {"email_verified": True}
    for admitted in ({"email": "ada@work.example", "groups": ["staff"]}, {"email": "guest@work.example"}):
        assert identity_of(verified | admitted, **keys).person.id == "1"
    for refused in ({"email": "ada@work.example", "groups": ["Staff"]}, {"email": "a@b.example", "groups": ["staff"]}):
        with pytest.raises(HttpProblem, match="403"):
            identity_of(verified | refused, **keys)


async def test_the_people_of_a_proxy_meet_the_list_of_groups_too(tmp_path):
    sets = (*proxy_sets(tmp_path), 'sign_in.allowed_groups=["staff"]')
    async with running_host(plugin_file(tmp_path), data_dir=tmp_path, sets=sets) as host:
        assert (await host.http.get("/who", headers=signed_in("Ada", "desk", "staff"))).status_code == 200
        assert (await host.http.get("/who", headers=signed_in("Bob", "desk"))).status_code == 403


async def test_a_programs_token_meets_the_list_of_addresses_too(tmp_path):
    with simulated_issuer() as issuer:
        sets = (*issuer.sets, 'sign_in.private_paths=["/"]', 'sign_in.allowed_emails=["@work.example"]')
        async with running_host(plugin_file(tmp_path), data_dir=tmp_path, sets=sets) as host:
            for email, status in (("ada@work.example", 200), ("eve@other.example", 403)):
                token = issuer.token(email=email, email_verified=True)
                assert (await host.http.get("/who", headers={"authorization": f"Bearer {token}"})).status_code == status
