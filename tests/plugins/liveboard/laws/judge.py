"""Takes a site through a sequence of actions, and checks the restart law on the way."""

from tests.laws import first_broken_law
from tests.plugins.liveboard.laws.actions import Scene
from tests.plugins.liveboard.laws.site import Known, Site, settled_standings

HOLIDAY_DAYS = 400


async def verdict_on(actions, folder, postgres_server_url, workers, tally):
    """The first `BrokenLawError`, or None. A sequence that has lost its scene to shrinking breaks nothing."""
    scene, *steps = actions
    if not isinstance(scene, Scene):
        return None
    known = Known(settings=scene.settings)
    with (
        Site(folder, postgres_server_url, workers, known) as site,
        Site(folder, postgres_server_url, workers, known) as empty_site,
    ):
        return await first_broken_law(_judge(scene, steps, site, empty_site, 2 if workers == 1 else 100, tally))


async def _judge(scene, steps, site, empty_site, steps_per_run, tally):
    async with site.running():
        for step in scene.boards:
            await step.do(site)
        behaviour = await _behaviour(site, tally)
    for first in range(0, len(steps), steps_per_run):
        async with site.running():
            tally.compare("restart", behaviour, await _behaviour(site, tally))
            for step in steps[first : first + steps_per_run]:
                behaviour = await _act(site, step, behaviour, tally)
    site.stay_stopped(HOLIDAY_DAYS)
    dump = str(site.folder / "backup.dump")
    await site.command("dump", dump)
    async with site.running():
        tally.compare("restart after a long stop", behaviour, await _behaviour(site, tally))
    await empty_site.command("restore", dump)
    async with empty_site.running():
        tally.compare("restore", behaviour, await _behaviour(empty_site, tally))


async def _behaviour(site, tally):
    first, *others = await site.behaviours()
    for other in others:
        tally.compare("each worker", first, other)
    return first


async def _act(site, step, before, tally):
    """Returns the behaviour after the step. A page that was open meanwhile must be where a new page would be."""
    async with site.open_pages() as pages:
        admitted = {question: page for question, page in pages.items() if page.is_synced}
        is_accepted = await step.do(site)
        after = await _behaviour(site, tally)
        if admitted:
            tally.compare("open pages", await settled_standings(admitted, after), after)
    tally.counts["actions accepted" if is_accepted else "actions refused"] += 1
    if not is_accepted:
        tally.compare("refusal", before, after)
    return after
