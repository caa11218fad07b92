"""A few of the judge's stories. `make soak-board` plays 10,000."""

from tests.plugins.liveboard.twice.runner import play

RARE = (2275, 6259)
"""An author deletes their own text; compaction removes a text before its author learns of the deletion."""
RARE_EPISODES = (72, 173)
"""The deleter presses Undo on a page that has forgotten the deletion, and the Restore that took it back."""


async def test_compaction_changes_nothing_that_people_see(postgres_url, redis_url, tmp_path) -> None:
    result = await play([*range(22), *RARE], tmp_path, postgres_url, redis_url)
    assert result["faults"] == []
    assert result["counts"]["pruned operations"] > 0


async def test_objects_come_back_as_themselves(postgres_url, redis_url, tmp_path) -> None:
    result = await play([*range(36), *RARE_EPISODES], tmp_path, postgres_url, redis_url, about="identity")
    assert result["faults"] == []
    met = {"delete", "clear", "cut", "rub out", "undo the creation", "restored by 3", "pruned operations"}
    met |= {"deleted again", "frozen meanwhile", "lost answer", "cut while away", "untied again"}
    assert met <= {name for name, count in result["counts"].items() if count}
