"""A group with a comma in its name arrives whole through a proxy's header."""

from itertools import permutations

import pytest

from host.sign_in.groups_header import groups_in
from host.testing import running_host
from tests.host.sign_in.kit import plugin_file, proxy_sets, signed_in

ADMINS = "cn=admins,ou=groups,dc=example,dc=org"
NAMES = (
    "staff",
    "Sales, Europe",
    ADMINS,
    r"CN=Doe\, Jane,CN=Users,DC=corp,DC=example",
    "cn=crew, ou=groups, o=Theatre, l=Graz, c=AT",
    r"CORP\Domain Users",
)


def test_names_that_a_proxy_has_joined_come_apart_in_any_order():
    for names in permutations(NAMES, 3):
        assert groups_in("Remote-Groups", ",".join(names))[:3] == names
        assert groups_in("X-Authentik-Groups", "|".join(names)) == names


@pytest.mark.parametrize(
    ("value", "groups"),
    [
        ("", ()),
        (" a,,b ,", ("a", "b")),
        ("a, b", ("a, b", "a", "b")),
        ("a|b", ("a|b",)),
        ('"a,b", c,"d \\"e\\""', ("a,b", "c", 'd "e"')),
        ('5" disks,"a,b', ('5" disks', '"a', "b")),
        ("cn=a,ou=g,cn=b,ou=g", ("cn=a,ou=g", "cn=b,ou=g", "cn=a", "ou=g", "cn=b")),
    ],
)
def test_plain_lists_keep_their_groups_and_quoted_names_have_no_parts(value, groups):
    assert groups_in("Remote-Groups", value) == groups


@pytest.mark.parametrize(
    "other", [f"cn=guests,{ADMINS}", f"{ADMINS},dc=uk", rf"cn=x\,{ADMINS}", r"cn=x\,admins,dc=org"]
)
def test_longer_ldap_name_is_another_group(other):
    assert not {ADMINS, "admins"} & set(groups_in("Remote-Groups", other))


async def test_ldap_group_makes_an_administrator(tmp_path):
    sets = (*proxy_sets(tmp_path), f'sign_in.admin_groups=["{ADMINS}"]')
    async with running_host(plugin_file(tmp_path), data_dir=tmp_path, sets=sets) as host:
        assert (await host.http.get("/-/admin", headers=signed_in("Ada", *NAMES))).is_success
        other = signed_in("Bob", "cn=admins,ou=pupils,dc=example,dc=org")
        assert (await host.http.get("/-/admin", headers=other)).status_code == 401
