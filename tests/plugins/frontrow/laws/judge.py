"""Takes performances through their edits, and checks the laws on the way.

Starting hosts takes longer than a sequence, so several sequences share their sites, one restart and one restore.
"""

import itertools
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from os.path import commonprefix

import trio

from tests.laws import BrokenLawError
from tests.plugins.frontrow.laws.seen import buy, look, of_office
from tests.plugins.frontrow.laws.show import FIRST, Show, build
from tests.plugins.frontrow.laws.site import RefusedError, Site
from tests.plugins.frontrow.laws.steps import FACTS, Sequence

_CATCH_UP_S = 5
"""How long another host may show what it has cached, and how long the refunds of a cancellation may take."""
_CONTEXT_CHARS = 70


@dataclass
class Trial:
    sequence: Sequence
    show: Show | None = None
    twin: Show | None = None
    behaviour: dict | None = None
    refused_steps: list = field(default_factory=list)
    unseen_steps: list = field(default_factory=list)
    """Accepted steps that changed none of the answers."""
    broken: BrokenLawError | None = None

    @contextmanager
    def judged(self):
        try:
            yield
        except BrokenLawError as error:
            self.broken = error
        except RefusedError as error:
            self.broken = BrokenLawError("path", [f"the office refuses what this state should allow: {error}"])


async def judge(sequences, around, tally):
    """One `Trial` per sequence."""
    trials = [Trial(each) for each in sequences]
    with Site(around, 1) as site, Site(around, 2) as twins, Site(around, 3) as restored:
        async with twins.host() as twin_office:
            async with site.host() as office, site.host() as other_host:
                for number, trial in enumerate(trials):
                    with trial.judged():
                        await _edit(trial, f"T{number:02}", office, other_host, tally)
                        await _check_path(trial, office, twin_office, tally)
                # The later sequences have changed the theatre's own settings.
                for trial in _unbroken(trials):
                    trial.behaviour = await look(office, trial.show)
            dump = str(around.folder / "backup.dump")
            await site.command("dump", dump)
            await restored.command("restore", dump)
            for law, each_site in {"restore": restored, "restart": site}.items():
                async with each_site.host() as office:
                    for trial in _unbroken(trials):
                        with trial.judged():
                            _compare(tally, law, trial.behaviour, await look(office, trial.show))
            async with site.host() as office:
                await _check_purchases(trials, office, twin_office, tally)
    return trials


def _unbroken(trials):
    return [trial for trial in trials if trial.broken is None]


async def _edit(trial, tag, office, other_host, tally):
    """Do each step, reverse it, and do it again."""
    show = trial.show = await build(office, tag, FIRST | trial.sequence.scene)
    behaviour = await _check_hosts(show, office, other_host, tally)
    for step in trial.sequence.steps:
        fact = FACTS[step.fact]
        before = show.typed
        after = step.applied_to(before)
        if after is None or not await _enter(fact, office, show, after):
            tally.counts["edits refused"] += 1
            trial.refused_steps.append(step)
            _compare(tally, "refusal", behaviour, await look(office, show))
            continue
        tally.counts["edits accepted"] += 1
        if fact.is_reversible and await _enter(fact, office, show, before):
            _compare(tally, "undo", behaviour, await look(office, show))
            assert await _enter(fact, office, show, after), f"{step} is refused after its reversal"
        elif fact.is_reversible:
            tally.counts["reversals refused"] += 1
        earlier = behaviour
        behaviour = await look(office, show)
        if behaviour == earlier:
            trial.unseen_steps.append(step)
    await _check_hosts(show, office, other_host, tally)


async def _enter(fact, office, show, typed):
    """Whether the office has accepted the change."""
    before = show.typed
    show.typed = typed
    try:
        await fact.enter(office, show, before)
    except RefusedError:
        show.typed = before
        return False
    return True


async def _check_hosts(show, office, other_host, tally):
    return await _compare_soon(tally, "each host", lambda: look(office, show), lambda: look(other_host, show))


async def _check_path(trial, office, twin_office, tally):
    show = trial.show
    trial.twin = await build(twin_office, show.tag, show.typed)
    await _compare_soon(tally, "path", lambda: look(twin_office, trial.twin), lambda: look(office, show))


async def _check_purchases(trials, office, twin_office, tally):
    # A broken sequence may have left the two theatres with different settings.
    for each in (office, twin_office):
        await build(each, "LAST", FIRST)
    for trial in _unbroken(trials):
        with trial.judged():
            _compare(tally, "path, purchases", await buy(twin_office, trial.twin), await buy(office, trial.show))
            books = partial(of_office, office, trial.show)
            await _compare_soon(tally, "path, purchases", partial(of_office, twin_office, trial.twin), books)


async def _compare_soon(tally, law, look_at_one, look_at_other):
    deadline = trio.current_time() + _CATCH_UP_S
    while True:
        is_last_try = trio.current_time() > deadline
        expected = await look_at_one()
        found = await look_at_other()
        if expected == found or is_last_try:
            _compare(tally, law, expected, found)
            return expected
        await trio.sleep(0.3)


def _compare(tally, law, expected, found):
    """Of a long answer, only the part around the first difference is reported."""
    short_expected = {}
    short_found = {}
    for question in itertools.chain(expected, found):
        one = str(expected.get(question))
        other = str(found.get(question))
        same_chars = len(commonprefix([one, other]))  # noqa: RUF071
        around = slice(max(same_chars - _CONTEXT_CHARS, 0), same_chars + _CONTEXT_CHARS)
        short_expected[question] = one[around]
        short_found[question] = other[around]
    tally.compare(law, short_expected, short_found)
