"""A restore gives nobody access to the office back."""

import pytest

from plugins.frontrow.accounts.accounts import Accounts
from tests.plugins.frontrow.office.app.conftest import site_of
from tests.plugins.frontrow.office.app.visitor import PASSWORD, Visitor

ACCOUNTS = "SELECT name, role FROM frontrow.accounts ORDER BY name"


@pytest.mark.slow
async def test_removed_account_old_password_old_role_and_ended_session_stay_ended(theatre):
    async with theatre.running() as (organiser, shop):
        accounts = Accounts(shop.front_row.ctx.postgres)
        leaver, leaker, deputy = [await accounts.add(name, PASSWORD, "organiser") for name in ("Bo", "Cy", "Di")]
        cookies = organiser.http.cookies
        night = theatre.dump()
        await accounts.remove(leaver)
        await accounts.set_password(leaker, "a better secret phrase")
        await accounts.set_role(deputy, "door")
    for _ in range(2):
        theatre.restore(night)
        async with theatre.running() as (_, shop):
            assert theatre.rows(ACCOUNTS) == [("Ada", "organiser"), ("Cy", "organiser"), ("Di", "door")]
            assert "the account Bo stays removed" in theatre.told
            visitor = Visitor(site_of(shop.front_row))
            async with visitor.http:
                visitor.http.cookies = cookies
                await visitor.see("/")
                pages = [visitor.page.url.path]
                for password in (PASSWORD, "a better secret phrase"):
                    await visitor.sign_in("Cy", password)
                    pages.append(visitor.page.url.path)
            assert [page.endswith("/sign-in") for page in pages] == [True, True, False]
