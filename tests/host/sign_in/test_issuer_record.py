"""After a change of issuer, nobody gets the data of the former issuer's person with the same id."""

from contextlib import asynccontextmanager

import pytest
from structlog.testing import capture_logs

from host.testing import running_host
from tests.host.sign_in.kit import ADMIN_TOKEN, secret_set, simulated_issuer
from tests.host.sign_in.openid.kit import Browser, certified_provider, signing_host, sql
from tests.waiting import eventually

ADMIN = {"x-admin-token": ADMIN_TOKEN}
MY_BOARDS = "/api/liveboard/my-boards"


@pytest.fixture
def old():
    with simulated_issuer() as issuer:
        yield issuer


@pytest.fixture
def new():
    with simulated_issuer() as issuer:
        yield issuer


class Site:
    def __init__(self, host, issuer):
        self.http = host.http
        self._issuer = issuer

    def headers_of(self, person_id):
        return {"authorization": f"Bearer {self._issuer.token(sub=person_id, email=person_id)}"}

    async def create_board(self, person_id, title):
        made = await self.http.post("/api/liveboard/rooms", json={"title": title}, headers=self.headers_of(person_id))
        made.raise_for_status()

    async def boards_of(self, person_id):
        """The answer's text, or the status of a refusal."""
        answer = await self.http.get(MY_BOARDS, headers=self.headers_of(person_id))
        return answer.text if answer.is_success else answer.status_code

    async def health(self):
        return (await self.http.get("/readyz?verbose", headers=ADMIN)).text


@pytest.fixture
def site_of(postgres_url, redis_server_url, tmp_path):
    @asynccontextmanager
    async def site_of(issuer, *more, folder=tmp_path):
        sets = (*issuer.sets, 'sign_in.private_paths=["/"]', secret_set(tmp_path, "admin.token", ADMIN_TOKEN), *more)
        servers = {"postgres_url": postgres_url, "redis_url": redis_server_url}
        async with running_host({"liveboard": {}}, data_dir=folder, sets=sets, **servers) as host:
            yield Site(host, issuer)

    return site_of


@pytest.fixture
async def salaries(site_of, old):
    async with site_of(old) as site:
        await site.create_board("2", "Salaries")


async def test_an_id_of_the_former_issuer_stays_closed_until_the_operator_confirms_it(salaries, site_of, old, new):
    for _ in range(2):
        with capture_logs() as logs:
            async with site_of(new) as site:
                assert await site.boards_of("2") == 403
                await site.create_board("3", "Plans")

                async def advises():
                    return f'sign_in.same_people_as = "{old.url}"' in await site.health()

                await eventually(advises)
                assert (await site.health()).endswith("\nready\n")
        assert "the site's issuer has changed" in [line["event"] for line in logs]
    async with site_of(new, "sign_in.same_people_as=https://other.example") as site:
        assert await site.boards_of("2") == 403
    async with site_of(new, f"sign_in.same_people_as={old.url}") as site:
        assert "Salaries" in await site.boards_of("2")
    async with site_of(new) as site:
        assert "Salaries" in await site.boards_of("2")
        assert "Plans" in await site.boards_of("3")


async def test_only_a_complete_removal_frees_the_id(salaries, site_of, old, new):
    async with site_of(new) as site:
        await site.create_board("3", "Plans")
        assert f"an id of the former issuer {old.url}" in (await site.http.get("/-/people.json", headers=ADMIN)).text
        without_owner = await site.http.post("/-/people/remove", json={"id": "2"}, headers=ADMIN)
        assert without_owner.status_code == 409
        assert await site.boards_of("2") == 403
        (await site.http.post("/-/people/remove", json={"id": "2", "successor": "3"}, headers=ADMIN)).raise_for_status()
        assert "Salaries" not in await site.boards_of("2")
        assert "Salaries" in await site.boards_of("3")


async def test_going_back_frees_the_former_ids_and_closes_the_newer_ones(salaries, site_of, old, new):
    async with site_of(new) as site:
        await site.create_board("3", "Plans")
    async with site_of(old) as site:
        assert "Salaries" in await site.boards_of("2")
        assert await site.boards_of("3") == 403


async def test_another_claim_also_gives_other_ids(salaries, site_of, old):
    async with site_of(old, "sign_in.id_claim=email") as site:
        assert await site.boards_of("2") == 403


async def test_a_host_that_still_has_the_former_issuer_admits_only_its_former_people(
    salaries, site_of, old, new, tmp_path
):
    (tmp_path / "second").mkdir()
    async with site_of(old) as stale, site_of(new, folder=tmp_path / "second") as site:
        await site.create_board("3", "Plans")

        async def has_noticed():
            return await stale.boards_of("3") == 503

        await eventually(has_noticed)
        assert "Salaries" in await stale.boards_of("2")


async def test_an_upgrade_adopts_the_configured_issuer(salaries, site_of, new, postgres_url):
    sql(postgres_url, "DELETE FROM quartet_sign_in.site")
    async with site_of(new) as site:
        assert "Salaries" in await site.boards_of("2")
    assert sql(postgres_url, "SELECT issuer FROM quartet_sign_in.site") == [(new.url,)]


async def test_the_hosts_own_sign_in_says_why_it_refuses_a_former_id(postgres_url, tmp_path):
    for has_changed in (False, True):
        with certified_provider(tmp_path) as provider:
            async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
                answer = await browser.sign_in("ada")
                assert ("may have belonged to another person" in answer.text) == has_changed
                assert (await browser.person() is None) == has_changed
