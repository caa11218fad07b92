"""A plugin with all of the gateway's hooks. Tests replace its methods."""

from typing import Any

from host.api import PluginContext, PluginInfo, hookimpl
from plugins.gateway.extension import Charge, Credentials, CredentialSource, Filter, FinishedCall, Observer


class Probe(Filter, Observer, CredentialSource):
    def __init__(self, ctx: PluginContext) -> None:
        self.ctx = ctx
        self.calls: list[FinishedCall] = []
        self.charges: list[Charge] = []
        self.issued = 0

    async def finished(self, call: FinishedCall) -> None:
        self.calls.append(call)

    async def charged(self, charge: Charge) -> None:
        self.charges.append(charge)

    async def credentials(self, provider: str) -> Credentials:
        self.issued += 1
        return Credentials(api_key=f"supplied-key-{self.issued}", valid_s=3600)


@hookimpl
def quartet_info() -> PluginInfo:
    return PluginInfo(summary="A probe.", requires_api="1.5", extends=("gateway",))


@hookimpl
def quartet_setup(ctx: PluginContext) -> Probe:
    return Probe(ctx)


@hookimpl
def quartet_gateway_filter(state: Probe) -> Any:
    return state


@hookimpl
def quartet_gateway_observer(state: Probe) -> Any:
    return state


@hookimpl
def quartet_gateway_credentials(state: Probe) -> Any:
    return state
