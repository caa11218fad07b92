"""On a full board one can still take things away, and is told what to do."""

from collections.abc import Iterator

import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.conftest import Open
from tests.browser.liveboard import draw, enter, expect_revision, make_room, marks, picture, settle

pytestmark = pytest.mark.browser

OPERATIONS_MAX = 20


@pytest.fixture
def host_url(
    module_postgres_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[str]:
    """A host whose boards are soon full."""
    with host_process(
        {"liveboard": {"operations_max": OPERATIONS_MAX}},
        postgres_url=module_postgres_url,
        redis_url=redis_server_url,
        data_dir=tmp_path_factory.mktemp("host"),
    ) as host:
        yield host.url


def test_full_board_takes_undo_and_delete_after_it_refused_a_stroke(open_page: Open) -> None:
    page = enter(open_page, "full")
    empty = picture(page)
    for at in range(OPERATIONS_MAX):
        draw(page, (300, 150 + 20 * at), (400, 160 + 20 * at))
    expect_revision(page, OPERATIONS_MAX)
    full = picture(page)
    draw(page, (500, 300), (600, 350))
    expect(page.locator("#trouble")).to_contain_text("This board is full")
    assert picture(page) == full

    page.keyboard.press("Control+z")
    expect_revision(page, OPERATIONS_MAX + 1)
    one_less = picture(page)
    assert one_less != full
    page.keyboard.press("Control+a")
    page.keyboard.press("Delete")
    expect_revision(page, OPERATIONS_MAX + 2)
    assert picture(page) == empty


def test_refused_drawings_come_back_once_there_is_space(open_page: Open, host_url: str, tmp_path) -> None:
    room = make_room(host_url)
    page = enter(open_page, room["edit_url"].partition("/liveboard/")[2])
    for at in range(OPERATIONS_MAX + 2):
        draw(page, (300, 150 + 10 * at), (400, 160 + 10 * at))
    expect(page.locator("#unapplied")).to_contain_text("did not save what you drew")
    settle(page)
    # A try that comes too early loses nothing.
    page.get_by_role("button", name="Put back").click()
    settle(page)
    page.reload()
    expect_revision(page, OPERATIONS_MAX)
    page.keyboard.press("Control+a")
    expect(page.locator("#selected-count")).to_contain_text("20")
    page.keyboard.press("Delete")
    expect_revision(page, OPERATIONS_MAX + 1)
    owner = {"x-liveboard-key": room["owner_key"]}
    assert page.request.delete(f"/api/liveboard/rooms/{room['room']}/history", headers=owner).ok
    page.get_by_role("button", name="Put back").click()
    settle(page)
    assert [mark["points"][1] // 8 + 400 for mark in marks(page, tmp_path)] == [350, 360]
    expect(page.locator("#unapplied")).to_be_hidden()
