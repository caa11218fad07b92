"""A change counts as done only when every worker has confirmed it."""

from types import SimpleNamespace

import pytest

from host.api import HttpProblem, OutcomeUnknown, Siblings
from plugins.gateway.workers import Workers


class OneSibling(Siblings):
    """It answers the questions for which `answers` has True."""

    def __init__(self, *answers):
        self._answers = iter(answers)

    async def ask_every(self, question=None):
        if not next(self._answers, False):
            raise OutcomeUnknown("Worker 2 does not answer.")
        return ["there"]


def workers_with(*answers):
    workers, changes = Workers(SimpleNamespace(siblings=OneSibling(*answers))), []

    async def change():
        changes.append("here")
        return "here"

    workers.register("change", change)
    return workers, changes


@pytest.mark.parametrize(
    ("answers", "text", "made"), [((), "Nothing has changed", []), ((True,), "was made", ["here"])]
)
async def test_a_silent_worker_is_named(answers, text, made):
    workers, changes = workers_with(*answers)
    with pytest.raises(HttpProblem) as refused:
        await workers.change_all("change")
    assert (refused.value.status, text in refused.value.detail, changes) == (503, True, made)
    assert "Worker 2" in refused.value.detail


async def test_a_busy_worker_is_asked_again():
    workers, _ = workers_with(True, False, True)
    assert await workers.change_all("change") == ["here", "there"]
