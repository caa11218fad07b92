"""The host's own sign-in: OpenID Connect's code flow, with sessions in Postgres.

The host runs this package among the plugins whenever `[sign_in]` has an issuer, so it gets a pool, migrations, health
checks and restarts as they do. Without a `client_id`, it checks the issuer's health and keeps the `IssuerRecord`.

`routes` leads a browser to the `Provider` and back, and remembers the `Attempt` in a cookie meanwhile. `Sessions`
renews what the `SessionStore` keeps. The guard borrows the result as its `OwnSignIn`.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final

import httpx
import trio

from host.api import (
    Belongings,
    HealthCheck,
    LastingFact,
    Mount,
    PluginContext,
    PluginInfo,
    Service,
    Task,
    hookimpl,
    operations_of,
)
from host.asgi import Router
from host.config.settings import SignInSettings
from host.http.client.proxies import open_outbound_client
from host.sign_in.discovery import ANSWER_TIMEOUT_S
from host.sign_in.issuer import check_issuer
from host.sign_in.issuer_record import IssuerRecord, KnownPeople
from host.sign_in.paths import SIGN_IN

if TYPE_CHECKING:
    from host.sign_in.openid.routes import SignInRoutes

_HEALTH_INTERVAL_S: Final = 30.0
_PEOPLE_INTERVAL_S: Final = 2.0
# A sign-out leaves no record, so a restore ends all sessions of the dump.
_END_SESSIONS: Final = """
WITH ended AS (DELETE FROM quartet_sign_in.sessions RETURNING true)
SELECT 'everybody must sign in again' FROM ended LIMIT 1
"""


@dataclass(frozen=True, slots=True)
class _State:
    """`routes` is None on a host that only checks JWTs, and `record` is None without Postgres."""

    http: httpx.AsyncClient
    routes: "SignInRoutes | None"
    record: IssuerRecord | None


@hookimpl
def quartet_info() -> PluginInfo:
    return PluginInfo(
        summary="The part of the host that talks to the sign-in provider.",
        requires_api="1.7",
        services_of=_services_of,
        migrations=Path(__file__).with_name("migrations"),
        lasting_facts=(LastingFact("sign-outs", apply=(_END_SESSIONS,)),),
        breaking_migrations=("0003_issuer.sql",),
        workers="every",
    )


def _services_of(settings: SignInSettings) -> frozenset[Service]:
    return frozenset({"postgres"}) if settings.client_id else frozenset()


@hookimpl
def quartet_setup(ctx: PluginContext) -> _State:
    http = open_outbound_client()
    if not ctx.config.client_id:
        postgres = ctx.lent.postgres
        return _State(http, None, None if postgres is None else IssuerRecord(postgres, ctx.config))
    from host.sign_in.openid.routes import SignInRoutes

    routes = SignInRoutes(ctx.config, http, ctx.postgres)
    return _State(http, routes, routes.record)


@hookimpl
def quartet_tasks(state: _State) -> Iterator[Task]:
    yield Task("connections", partial(_close_at_stop, state.http))
    if state.record is not None:
        yield Task("issuer", state.record.run)


async def _close_at_stop(http: httpx.AsyncClient) -> None:
    try:
        await trio.sleep_forever()
    finally:
        await trio.aclose_forcefully(http)  # type: ignore[arg-type]  # It has `aclose`.


@hookimpl
def quartet_routes(state: _State) -> Iterator[Mount]:
    if state.routes is not None:
        yield Mount(SIGN_IN, Router(state.routes), operations_of(state.routes))


@hookimpl
def quartet_health(ctx: PluginContext, state: _State) -> Iterator[HealthCheck]:
    # Not required: a balancer would drop all hosts at once, and with them the public pages.
    check = partial(check_issuer, state.http, ctx.config)
    yield HealthCheck("issuer", check, interval_s=_HEALTH_INTERVAL_S, timeout_s=4 * ANSWER_TIMEOUT_S)
    if state.record is not None:
        yield HealthCheck("people", state.record.check_health, interval_s=_PEOPLE_INTERVAL_S)


@hookimpl
def quartet_service(state: _State) -> "SignInRoutes | None":
    return state.routes


@hookimpl
def quartet_belongings(state: _State) -> Belongings:
    sessions = Belongings() if state.routes is None else state.routes.store
    return KnownPeople(sessions, state.record)
