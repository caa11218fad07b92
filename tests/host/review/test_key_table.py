"""Walks the key table: no key is ignored in silence, and a host can apply each value that the check passes."""

import tomllib
from pathlib import Path

import pytest
import trio
import trio.testing

from host.base.crashes import first_line
from tests.host.review.key_table import ROWS, changed, complete_site
from tests.host.review.kit import check, failures, reload, started, write

FATES = tomllib.loads(Path(__file__).with_name("fates.toml").read_text())
SECTIONS = list(dict.fromkeys(row.section for row in ROWS))


def values_of(mistakes):
    return {name: value for name, value in mistakes.items() if name not in ("beside", "without")}


def prepared(site, section, mistakes):
    removed = dict.fromkeys(mistakes.get("without", "").split())
    for name, value in (removed | mistakes.get("beside", {})).items():
        key = name.removeprefix("/") if name.startswith("/") else f"{section}.{name}"
        site = changed(site, key, value)
    return site


def test_every_key_has_a_fate():
    listed = set()
    for section, fates in FATES.items():
        names = fates.get("always", "").split()
        for mistakes in (*fates.get("noted", ()), *fates.get("refused", ())):
            names += values_of(mistakes)
        listed.update(f"{section}.{name}" for name in names)
    assert listed == {row.key for row in ROWS}, "say in fates.toml when a new key has no effect, and review that"


@pytest.mark.parametrize("section", SECTIONS)
async def test_the_check_is_silent_on_a_correct_site_and_reports_each_mistake(section, tmp_path):
    site = complete_site(section, tmp_path, "postgresql:///unused", "unix:///unused")
    assert (await check(write(tmp_path, site))).lines == []
    wrong = []
    for fate in ("noted", "refused"):
        for mistakes in FATES[section].get(fate, ()):
            around = prepared(site, section, mistakes)
            for name, value in values_of(mistakes).items():
                key = f"{section}.{name}"
                before = await check(write(tmp_path, changed(around, key, None)))
                after = await check(write(tmp_path, changed(around, key, value)))
                if set(after.lines) <= set(before.lines):
                    wrong.append(f"silent: {key} = {value}")
                elif after.is_refused != (fate == "refused"):
                    wrong.append(f"not {fate}: {key} = {value}: {after.text}")
    assert not wrong, "\n".join(wrong)


@pytest.mark.long
@pytest.mark.parametrize("row", ROWS, ids=lambda row: row.key)
async def test_a_host_can_apply_what_the_check_passes(row, tmp_path, module_postgres_url, redis_url, record_property):
    site = complete_site(row.section, tmp_path, module_postgres_url, redis_url)
    values = row.awkward_values()
    assert values
    wrong = []
    for value in values:
        new = changed(site, row.key, value)
        verdict = await check(write(tmp_path, new))
        record_property("refused" if verdict.is_refused else "applied", repr(value))
        if verdict.is_refused or "cannot start" in verdict.text or "runs without it" in verdict.text:
            continue
        try:
            troubles = await troubles_of_start(tmp_path, new)
            if row.section.startswith("plugins.gateway"):
                # A reload restarts any other plugin.
                troubles += await troubles_of_reload(tmp_path, site, new)
        except Exception as error:
            troubles = [first_line(error)]
        if troubles:
            wrong.append(f"fails: {row.key} = {value!r}: {troubles[0]}")
    assert not wrong, "\n".join(wrong)


async def troubles_of_start(folder, site):
    with trio.CancelScope() as scope:
        async with started(write(folder, site)) as application:
            await trio.testing.wait_all_tasks_blocked()
            troubles = failures(application)
            if "drain_delay" in site["server"]:
                scope.cancel()
    return troubles


async def troubles_of_reload(folder, old, new):
    async with started(write(folder, old)) as application:
        write(folder, new)
        verdict = await reload(application)
        return verdict.lines if verdict.is_refused else failures(application)
