"""Takes a site through a sequence of actions, and checks the laws on the way."""

import copy
from collections import Counter

from tests.laws import first_broken_law
from tests.plugins.gateway.alerts.kit import receiving
from tests.plugins.gateway.laws.actions import CreateKey, Irreversible, PauseKey, RotateKey, SetTeam, UploadPrices
from tests.plugins.gateway.laws.provider import providers
from tests.plugins.gateway.laws.site import NOBODY, Site, Surroundings, Typed


async def verdict_on(actions, folder, postgres_server_url, workers, tally):
    """The first `BrokenLawError`, or None."""
    async with providers() as provider_url, receiving() as webhook:
        around = Surroundings(folder, postgres_server_url, provider_url, workers, webhook)
        return await first_broken_law(_judge(actions, around, tally))


async def _judge(actions, around, tally):
    """A host with one worker restarts after every second action, and one with several workers at the end."""
    per_run = 2 if around.workers == 1 else len(actions)
    with Site(around, Typed(), {}) as site:
        behaviour = None
        for first in range(0, len(actions), per_run):
            async with site.running():
                restarted = await _behaviour(site, tally)
                if behaviour is not None:
                    tally.compare("restart", behaviour, restarted)
                behaviour = restarted
                for action in actions[first : first + per_run]:
                    behaviour = await _act(site, action, behaviour, tally)
        async with site.running():
            tally.compare("restart", behaviour, await _behaviour(site, tally))
        await _check_restore(site, behaviour, tally)
        _check_alerts(site, tally)
        if not site.typed.has_spent_much:
            await _check_path(site, behaviour, tally)


async def _behaviour(site, tally):
    first, *others = await site.behaviours()
    for other in others:
        tally.compare("each worker", first, other)
    return first


async def _act(site, action, before, tally):
    """Do the action, reverse it, and do it again. Returns the behaviour after that."""
    reversal = await action.do(site)
    after = await _behaviour(site, tally)
    tally.counts["actions refused" if reversal is None else "actions accepted"] += 1
    if reversal is None:
        tally.compare("refusal", before, after)
    if reversal is None or isinstance(reversal, Irreversible):
        return after
    if await reversal.do(site) is None:
        tally.counts["reversals refused"] += 1
        return after
    if _of_keys(before):
        tally.compare("undo", _of_keys(before), await _behaviour(site, tally))
    assert await action.do(site) is not None, f"{action} is refused after its reversal"
    return await _behaviour(site, tally)


async def _check_restore(site, behaviour, tally):
    dump = str(site.folder / "backup.dump")
    await site.command("dump", dump)
    with Site(site.around, site.typed, site.secrets) as restored:
        await restored.command("restore", dump)
        async with restored.running():
            tally.compare("restore", behaviour, await _behaviour(restored, tally))


def _check_alerts(site, tally):
    """No restart, restore or further worker repeats an alert. Only another key of the same name can."""
    counts = Counter((each.get("key"), str(each)) for each in site.around.webhook.fields)
    for (name, alert), count in counts.items():
        tally.compare("restart", {alert: min(count, max(1, site.keys_made[name]))}, {alert: count})


async def _check_path(site, behaviour, tally):
    """Build a twin from what the operator has typed last."""
    typed = site.typed
    steps = [SetTeam(name, limits) for name, limits in typed.teams.items()]
    for name, limits in typed.keys.items():
        first, *later = typed.labels[name]
        steps += [CreateKey(name, limits, first), *(RotateKey(name, has_overlap=True, label=label) for label in later)]
    steps += map(PauseKey, typed.paused)
    # A site that names the price file behaves as if nobody had uploaded that file.
    if typed.uploaded_price is not None and not (typed.has_uploaded_file and "price_updates" in typed.section):
        steps.append(UploadPrices(typed.uploaded_price))
    files = Typed(copy.deepcopy(typed.section), price_in_file=typed.price_in_file)
    with Site(site.around, files, dict(site.secrets)) as twin:
        async with twin.running():
            for step in steps:
                if await step.do(twin) is None:
                    tally.counts["twins refused"] += 1
                    return
            if _of_keys(behaviour):
                tally.compare("path", _of_keys(behaviour), await _behaviour(twin, tally))


def _of_keys(behaviour):
    """The first key ends all access without a key, and is meant to do so for good."""
    return {question: answer for question, answer in behaviour.items() if question.secret != NOBODY}
