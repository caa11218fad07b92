"""Each provider continues a tool conversation of each other one, and of itself at a second address."""

import json
from itertools import product

import pytest

from plugins.gateway.core.catalog import KNOWN
from tests.plugins.gateway.issuers.kit import APIS, Conversation, open_site, target
from tests.plugins.gateway.issuers.stand_ins import SERVICES


async def faults_of(folder, pairs, api, *, stream):
    """The primary has the first and the last turn, and the standby the one between."""
    faults = []
    async with open_site(folder) as site:
        groups = {f"{one}+{other}": [f"{one}-first", f"{other}-second"] for one, other in pairs}
        names = sorted({name for group in groups.values() for name in group})
        models = {group: [target(name) for name in members] for group, members in groups.items()}
        providers = {name: site.provider(name) for name in names}
        async with site.gateway(providers=providers, models=models) as house:
            for group, members in groups.items():
                faults += [f"{group}: {fault}" for fault in await _converse(site, house, group, members, api, stream)]
    return faults


async def _converse(site, house, group, members, api, stream):
    stand_ins, [primary, standby] = site.stand_ins, members
    stand_ins.turns.clear()
    stand_ins.refusals.clear()
    conversation = Conversation(api, group, stream=stream)
    for stand_ins.down in ({standby}, {primary}, {standby}):
        try:
            await conversation.go_on(house.http)
        except AssertionError as error:
            return stand_ins.refusals or [str(error)]
    first, _, last = stand_ins.turns
    faults = list(stand_ins.refusals)
    if first.token in json.dumps(conversation.turns) and first.token not in last.returned:
        faults.append("the primary did not get its own state back")
    if json.dumps(last.body).count("Noon") != 2:
        faults.append("a result is lost")
    return faults


def test_every_known_provider_has_a_stand_in():
    assert {*KNOWN, "azure"} <= {service.like for service in SERVICES.values()}


@pytest.mark.parametrize("api", APIS)
async def test_the_same_model_continues_at_a_second_address(tmp_path, api):
    assert await faults_of(tmp_path, [(name, name) for name in SERVICES], api, stream=api == "messages") == []


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("stream", [False, True])
@pytest.mark.parametrize("api", APIS)
async def test_every_provider_continues_after_every_other(tmp_path, api, stream):
    assert await faults_of(tmp_path, list(product(SERVICES, repeat=2)), api, stream=stream) == []
