"""A save keeps what other people have changed, or asks."""

import pytest

from host.base.edits import EditConflict, FieldConflict, merge_edit


@pytest.mark.parametrize(
    ("shown", "mine", "stored", "saved"),
    [
        pytest.param(1, 2, 1, 2, id="only I changed it"),
        pytest.param(1, 1, 0, 0, id="only the other changed it"),
        pytest.param(1, 2, 2, 2, id="both made the same change"),
        pytest.param(1, None, 1, None, id="I emptied it"),
    ],
)
def test_field_without_a_conflict_is_merged(shown, mine, stored, saved):
    merged = merge_edit(shown={"a": shown}, mine={"a": mine}, stored={"a": stored, "other": 7})
    assert merged == {"a": saved, "other": 7}


def test_field_without_a_shown_value_is_taken():
    assert merge_edit(shown={}, mine={"a": None}, stored={"a": 3}) == {"a": None}


def test_all_conflicts_are_named_at_once():
    with pytest.raises(EditConflict) as raised:
        merge_edit(shown={"a": None, "b": 1, "c": 1}, mine={"a": 2, "b": 2, "c": 2}, stored={"a": 0, "b": 1, "c": None})
    assert raised.value.conflicts == (FieldConflict("a", None, 2, 0), FieldConflict("c", 1, 2, None))
