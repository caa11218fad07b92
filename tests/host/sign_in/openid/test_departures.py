"""With the host's own sign-in, a renewal stops the key of a member who has left, and a removal ends the rest."""

import trio

from tests.host.sign_in.kit import ADMIN_TOKEN
from tests.host.sign_in.openid.kit import Browser, age_sessions, signing_host
from tests.plugins.gateway.kit import INSTANT

TEAMS = {"research": {"member_groups": ["research"]}}
GATEWAY = {**INSTANT, "providers_from_environment": False, "use_postgres": True, "teams": TEAMS}


async def test_a_key_stops_at_a_renewal_and_a_removal_ends_the_session_first(provider, postgres_url, tmp_path):
    site = signing_host(provider, postgres_url, tmp_path, plugins={"gateway": GATEWAY})
    async with site as host, Browser(host.url) as ada:
        await ada.sign_in("ada", "/gateway/keys")
        made = await ada.post("/api/gateway/keys", json={"name": "laptop", "team": "research"})
        key = {"x-api-key": made.raise_for_status().json()["key"]}
        (await host.http.get("/v1/models", headers=key)).raise_for_status()

        provider.edit_account("ada", {"groups": ["sales"]})
        age_sessions(postgres_url, 600)
        with trio.fail_after(10):
            while "no longer in the team" not in (await host.http.get("/v1/models", headers=key)).text:
                await ada.person()

        removal = await host.http.post("/-/people/remove", json={"id": "ada"}, headers={"x-admin-token": ADMIN_TOKEN})
        notes = removal.raise_for_status().json()["notes"]
        assert [each["plugin"] for each in notes] == ["quartet_sign_in", "host", "gateway"]
        assert await ada.person() is None
        assert "was revoked" in (await host.http.get("/v1/models", headers=key)).text
