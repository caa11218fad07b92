"""A few of the judge's stories. `make soak-board` plays 10,000."""

from tests.plugins.liveboard.twice.runner import play

RARE = (2275, 6259)
"""An author deletes their own text; compaction removes a text before its author learns of the deletion."""


async def test_compaction_changes_nothing_that_people_see(postgres_url, redis_url, tmp_path) -> None:
    result = await play([*range(22), *RARE], tmp_path, postgres_url, redis_url)
    assert result["faults"] == []
    assert result["counts"]["pruned operations"] > 0


async def test_objects_come_back_as_themselves(postgres_url, redis_url, tmp_path) -> None:
    result = await play(range(24), tmp_path, postgres_url, redis_url, about="identity")
    assert result["faults"] == []
    met = {"delete", "clear", "cut", "rub out", "undo the creation", "restored by 3", "pruned operations"}
    assert met <= {name for name, count in result["counts"].items() if count}
