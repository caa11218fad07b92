"""Checks the sign-in's issuer from this machine: its certificate, name and keys, and the host's client there."""

from contextlib import suppress

import trio

from host.commands.doctor.findings import Finding
from host.config.settings import SignInSettings
from host.http.client.proxies import open_outbound_client
from host.sign_in.discovery import IssuerFault
from host.sign_in.issuer import check_issuer
from host.sign_in.openid.provider import Provider, Refused


def check_sign_in(settings: SignInSettings) -> Finding:
    """Whether the host can use the issuer."""
    try:
        trio.run(_ask, settings)
    except IssuerFault as fault:
        return Finding("issuer", "failure", fault.cause, fault.remedy)
    return Finding("issuer", "ok", f"{settings.issuer} answers, and publishes its keys")


async def _ask(settings: SignInSettings) -> None:
    async with open_outbound_client() as http:
        await check_issuer(http, settings)
        if settings.client_id:
            # A provider checks the client's secret before it looks at the token.
            with suppress(Refused):
                await Provider(settings, http).refresh("quartet-doctor")
