"""Begins and ends sessions, and renews the grants of those that are in use.

A session is the host's, and a grant is the provider's. Each sign-in brings a grant, but Dex ends the person's earlier
grant at that moment. So the host renews the earlier grant right after a sign-in. If the provider refuses it then, its
sessions go on with the new grant. If the provider confirms it, a later refusal ends its sessions.
"""

import secrets
import time
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Final

import jwt
import structlog
import trio

from host.base.errors import HttpProblem
from host.base.polling import OutageLog
from host.config.settings import SESSION_AGE_MAX_S, SignInSettings
from host.sign_in.discovery import UNREACHABLE, IssuerFault
from host.sign_in.identity import Claims, Identity, claim_in, identity_in, is_entra, is_google, name_in
from host.sign_in.issuer import CLOCK_SKEW_S
from host.sign_in.issuer_record import IssuerRecord
from host.sign_in.openid.attempts import Attempt
from host.sign_in.openid.provider import Provider, Refused, Tokens
from host.sign_in.openid.store import Grant, Session, SessionStore

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.sign_in")

_RENEW_AFTER_S: Final = 60.0
_UNCONFIRMED_MAX_S: Final = 600.0
"""How long a session counts during an outage of the provider."""
_SIGN_IN_S: Final = 1.0
"""How long a refused grant waits for its successor. The provider knows of a sign-in a moment before the host does."""
_LEASE_S: Final = 30.0
"""The time for one renewal. After it, the process that has claimed it counts as dead."""
_RETRY_S: Final = 10.0
_WAIT_MAX_S: Final = 8.0
_WAIT_STEP_S: Final = 0.05
_RENEWALS_AT_ONCE_MAX: Final = 8
_READ_AT_ONCE_MAX: Final = 25
"""No other task runs while these are decrypted."""
_GROUPS_NOT_REPEATED: Final = (
    "the provider has not named the groups again when the host renewed the sign-in. "
    "The site's administrator can let it send them in its userinfo"
)


class Sessions:
    """Every method may raise `ServiceError`."""

    def __init__(
        self, settings: SignInSettings, provider: Provider, store: SessionStore, record: IssuerRecord | None = None
    ) -> None:
        self._record = record
        self._settings = settings
        self._provider = provider
        self._store = store
        self._outage = OutageLog(log, "sessions cannot be renewed")
        self._trouble = UNREACHABLE

    async def begin(self, tokens: Tokens, attempt: Attempt, old_cookie: str, others: Collection[Attempt] = ()) -> str:
        """Check a sign-in's tokens, and return the cookie of its session. The browser's earlier session ends.

        `others` are the browser's other attempts.

        Raises:
            IssuerFault, Refused
            HttpProblem: 403 if the site does not admit the person, and 503 while it changes its issuer.
        """
        old = await self._store.find(old_cookie)
        nonces = [other.nonce for other in others]
        if old is not None:
            nonces.append(_first_claims(old.grant)["nonce"])
        id_claims = await self._provider.first_claims(tokens, attempt, nonces)
        claims = await self._provider.with_userinfo(tokens, id_claims)
        grant = Grant(tokens.id_token, tokens.refresh_token, id_claims, claims)
        person = self._identity_in(grant).person
        if self._record is not None:
            await self._record.check(person.id)
        if old is not None and old.person_id == person.id:
            # Several tabs may sign in at once. A new cookie would end the requests of the others.
            cookie = old_cookie
        else:
            await self._store.end(old_cookie)
            cookie = secrets.token_urlsafe(32)
        is_shareable = self._is_shareable(grant)
        await self._store.begin(cookie, person, grant, self._lifetime_s(grant), is_shareable=is_shareable)
        log.info("a person has signed in", person=person.id, person_name=person.name)
        if is_shareable:
            await self._try_earlier_grant(cookie, person.id, grant)
        return cookie

    async def revoke(self, grants: Collection[Grant], person_id: str) -> None:
        """End grants that no session uses any more. A failure is only logged, because the host has forgotten them."""
        # Google ends all grants of a person together.
        if is_google(self._settings.issuer) and await self._store.count(person_id):
            return
        try:
            for grant in grants:
                if grant.refresh_token:
                    await self._provider.revoke(grant.refresh_token)
        except (IssuerFault, Refused) as error:
            log.warning("a grant was not revoked", person=person_id, reason=str(error))

    async def identity_of(self, cookie: str) -> Identity | None:
        """The person of a session, or None if it has ended. Raises `HttpProblem` 503 if the provider is away."""
        return await self._confirmed(await self._store.find(cookie))

    async def identities_of(self, cookies: Collection[str]) -> Mapping[str, Identity]:
        """The people of those sessions that are valid now."""
        identities: dict[str, Identity] = {}
        turns = trio.CapacityLimiter(_RENEWALS_AT_ONCE_MAX)

        async def check(session: Session) -> None:
            try:
                async with turns:
                    identity = await self._confirmed(session)
            except HttpProblem:
                return
            if identity is not None:
                identities[session.cookie] = identity

        listed = list(cookies)
        sessions = []
        for start in range(0, len(listed), _READ_AT_ONCE_MAX):
            sessions += await self._store.read(listed[start : start + _READ_AT_ONCE_MAX])
        async with trio.open_nursery() as nursery:
            for session in sessions:
                nursery.start_soon(check, session)
        return identities

    def _lifetime_s(self, grant: Grant) -> float:
        if grant.refresh_token:
            return SESSION_AGE_MAX_S
        lasts_s = self._settings.unrenewable_session_max_age
        remedy = "allow the host's client the grant refresh_token and the scope offline_access"
        log.warning("the provider gives no refresh token", session_lasts_s=lasts_s, remedy=remedy)
        return lasts_s

    def _is_shareable(self, grant: Grant) -> bool:
        """Whether a later sign-in may replace this grant. If not, a refusal always means that somebody has ended it."""
        issuer = self._settings.issuer
        # With `sid`, the provider tells the person's browsers apart. Google and Entra ID do so without it.
        has_grant_per_browser = "sid" in grant.id_claims or is_google(issuer) or is_entra(issuer)
        return bool(grant.refresh_token) and not has_grant_per_browser

    async def _try_earlier_grant(self, cookie: str, person_id: str, grant: Grant) -> None:
        earlier = await self._store.latest_other(cookie, person_id)
        # With another `id_claim`, one person may have two accounts.
        if earlier is None or earlier.grant.id_claims["sub"] != grant.id_claims["sub"]:
            return
        successor = await self._store.name_successor(earlier, cookie)
        await self._claim_and_renew(replace(earlier, successor=successor))

    async def _confirmed(self, session: Session | None) -> Identity | None:
        while session is not None and session.age_s > _RENEW_AFTER_S and session.grant.refresh_token:
            place = session.place
            await self._claim_and_renew(session)
            session = await self._after_renewal(session.cookie)
            # A session that has moved on to another grant may have to renew that one too.
            if session is not None and session.place == place:
                break
        if session is None:
            return None
        if not session.grant.refresh_token and session.age_s > self._settings.unrenewable_session_max_age:
            return None
        if session.grant.refresh_token and session.age_s > _UNCONFIRMED_MAX_S:
            raise HttpProblem(503, f"your sign-in cannot be renewed, because {self._trouble}")
        try:
            return self._identity_in(session.grant, session.checked_at)
        except (HttpProblem, Refused) as refusal:
            # The configuration has changed since the sign-in.
            await self._drop(session, refusal)
            return None

    async def _claim_and_renew(self, session: Session) -> None:
        # A client that leaves must not cancel this: the provider may have replaced the refresh token already.
        with trio.move_on_after(_LEASE_S, shield=True):
            if await self._store.claim(session, _LEASE_S):
                await self._renew(session)

    async def _after_renewal(self, cookie: str) -> Session | None:
        """Read the session again. One that is too old to count waits for the request that renews it."""
        deadline = trio.current_time() + _WAIT_MAX_S
        while True:
            session = await self._store.find(cookie)
            must_wait = session is not None and session.is_renewing and session.age_s > _UNCONFIRMED_MAX_S
            if not must_wait or trio.current_time() > deadline:
                return session
            await trio.sleep(_WAIT_STEP_S)

    async def _renew(self, session: Session) -> None:
        grant = session.grant
        try:
            tokens = await self._provider.refresh(grant.refresh_token)
            grant = replace(grant, refresh_token=tokens.refresh_token or grant.refresh_token)
            grant = await self._with_fresh_claims(grant, tokens)
            person = self._identity_in(grant).person
            if person.id != session.person_id:
                raise Refused("the person's id has changed")
        except IssuerFault as fault:
            self._outage.failed(fault)
            self._trouble = fault.summary
            await self._store.postpone(session, grant, _RETRY_S)
        except HttpProblem as refusal:
            await self._drop(session, refusal)
        except Refused as refusal:
            if not await self._move_on(session):
                await self._drop(session, refusal)
        else:
            self._outage.recovered()
            await self._store.confirm(session, grant, person, is_shareable=self._is_shareable(grant))

    async def _with_fresh_claims(self, grant: Grant, tokens: Tokens) -> Grant:
        """The grant with what the provider has just said. Of older claims, only the person's id and name remain."""
        said: Claims = {"sub": grant.id_claims["sub"]}
        if tokens.id_token:
            id_claims = await self._provider.renewed_claims(tokens, grant.id_claims)
            if not _is_repeated(id_claims, grant.id_claims):
                said = id_claims
                grant = replace(grant, id_claims=id_claims)
        claims = dict(await self._provider.with_userinfo(tokens, said))
        id_claim = self._settings.id_claim
        if claim_in(claims, id_claim) is None:
            claims[id_claim] = claim_in(grant.claims, id_claim)
        if not name_in(claims):
            claims["name"] = name_in(grant.claims)
        return replace(grant, claims=claims)

    async def _move_on(self, session: Session) -> bool:
        """Whether a later sign-in has replaced the session's refused grant, and the session now uses the new one."""
        if not self._is_shareable(session.grant):
            return False
        if await self._store.move_on(session):
            return True
        await trio.sleep(_SIGN_IN_S)
        return await self._store.move_on(session)

    async def _drop(self, session: Session, refusal: Exception) -> None:
        await self._store.drop(session)
        log.info("a session has ended", person=session.person_id, reason=str(refusal))

    def _identity_in(self, grant: Grant, known_at: float | None = None) -> Identity:
        name = self._settings.groups_claim
        lacks_groups = claim_in(grant.claims, name) is None and claim_in(grant.id_claims, name) is not None
        gap = _GROUPS_NOT_REPEATED if lacks_groups else ""
        try:
            return identity_in(grant.claims, self._settings, known_at, groups_gap=gap)
        except (TypeError, ValueError) as error:
            raise Refused(f"the provider's description of the person is refused: {error}") from None


def _first_claims(grant: Grant) -> Claims:
    """The claims of the sign-in's ID token, which the host checked then."""
    return jwt.decode(grant.id_token, options={"verify_signature": False})


def _is_repeated(id_claims: Claims, earlier: Claims) -> bool:
    """Whether the provider has sent an old ID token again. Two new ones may be issued in the same second."""
    issued_at = float(id_claims["iat"])
    return issued_at <= float(earlier["iat"]) and issued_at < time.time() - CLOCK_SKEW_S
