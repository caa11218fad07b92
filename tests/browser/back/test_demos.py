"""The forms of the demos, the boards, the door and the manual work again after Back."""

import pytest

from tests.admin import sign_in_browser
from tests.browser.back.hand import Enter
from tests.browser.liveboard import make_room

pytestmark = pytest.mark.browser

IS_LIVE = "document.querySelector('.board').dataset.state === 'live'"


def twice(hand, path, use):
    """Uses a form with the number 11, leaves its page, and uses it after Back with the number 12."""
    hand.visit(path)
    use(11)
    hand.visit("/livez")
    hand.back()
    use(12)


def unfold_lab(hand, tab):
    hand.wait_for_text("Live.", "#phase")
    hand.read("document.querySelector('#expert').open = true")
    hand.do(f"#tab-{tab}")


def test_stampede(hand):
    """Forms: frontrow:stampede"""

    def use(number):
        hand.do("label:has([value=own])", Enter("#buyers", str(number)), Enter("#seats", "1"), "#stampede .fire")
        hand.wait_for_text(f"{number - 1} rejected")

    twice(hand, "/frontrow", use)


@pytest.mark.parametrize("path", ["/frontrow", "/writing/frontrow-no-double-booking"])
def test_comparison_of_strategies(hand, path):
    """Forms: frontrow:compare frontrow-no-double-booking:compare"""

    def use(number):
        if "writing" in path:
            hand.read("document.querySelector('#compare').scrollIntoView()")
            hand.wait("document.querySelector('#frontrow-strategies').dataset.is === 'ready'")
        hand.do(Enter("#compare [name=buyers]", str(number)), "#compare [type=submit]")
        hand.wait_for_text(f"{number} buyers", "#compared")

    twice(hand, path, use)


def test_door(clerk, theatre):
    """Forms: door:start"""
    show = theatre.show()
    clerk.visit("/frontrow/door")
    clerk.do(Enter("#start [name=door]", "Left"))
    clerk.visit("/livez")
    clerk.back()
    clerk.do(Enter("#start [name=event]", str(show.id)), Enter("#start [name=door]", "Right"), "#start button")
    clerk.wait_for_text("Gala", "#title")


def test_store_of_the_raft_lab(hand):
    """Forms: raft-lab:kv-form"""

    def use(number):
        unfold_lab(hand, "store")
        hand.do(Enter("#value", f"value-{number}"), "#kv-form [value=put]")
        hand.wait_for_text(f"value-{number}", "#kv")

    twice(hand, "/raft-lab", use)


def test_network_of_the_raft_lab(hand, page, site_url):
    """Forms: raft-lab:link-form raft-lab:split"""
    sign_in_browser(page.context, site_url)

    def use(number):
        unfold_lab(hand, "network")
        hand.do(Enter("#link-delay", str(number)), "#link-form [data-do=change]")
        hand.wait_for_text(f"{number} ms", "#links")
        hand.read("document.querySelector('#split-said').textContent = ''")
        hand.do("#split [type=submit]")
        hand.wait("document.querySelector('#split-said').textContent.length > 1")

    twice(hand, "/raft-lab", use)


def test_branch_of_a_recording(hand):
    """Forms: raft-lab:branch"""
    hand.visit("/raft-lab")
    unfold_lab(hand, "nodes")
    hand.do("#export")
    hand.send("#exported a:not([download])")

    def use(_):
        hand.read("document.querySelector('#branch-said').textContent = ''")
        hand.wait_for_text("A recording.", "#phase")
        hand.do("#branch [type=submit]")
        hand.wait_for_text("The branch starts at step", "#branch-said")

    twice(hand, hand.read("location.pathname + location.search"), use)


def test_names_on_a_board(hand, site_url):
    """Forms: liveboard:naming liveboard:about liveboard:joining"""

    def use(number):
        hand.wait(IS_LIVE)
        if number == 11:
            hand.do("#people [data-person]", Enter("#joining-name", "Ann"), "#joining .button-primary")
        hand.do("#title", Enter("#board-title", f"Board {number}"), "#naming button")
        hand.wait_for_text(f"Board {number}", "#title")
        hand.do("#open-menu", Enter("#name", f"Ann {number}"), "#about button")
        hand.wait(f"localStorage['liveboard-name'] === 'Ann {number}'")
        assert hand.read("document.querySelector('#joining').hidden")

    twice(hand, make_room(site_url)["edit_url"], use)


def test_new_board(hand, site_url):
    """Forms: _boards:new-room"""

    def create(title):
        hand.wait(IS_LIVE)
        hand.send("#open-menu", "#menu [data-command=rooms]", Enter("#room-title", title), "#new-room .button-primary")
        hand.wait_for_text(title, "#title")
        return hand.read("location.pathname")

    hand.visit(make_room(site_url)["edit_url"])
    first = create("First")
    hand.back()
    hand.read("document.querySelector('#rooms').close()")
    assert create("Second") != first


def test_password_of_a_board(hand, site_url):
    """Forms: _panels:password-form"""
    hand.visit(make_room(site_url, password="sesame")["edit_url"])
    hand.do(Enter("#password-field", "wrong"), "#password-form button")
    hand.wait_for_text("Wrong password.")
    hand.visit("/livez")
    hand.back()
    hand.do(Enter("#password-field", "sesame"), "#password-form button")
    hand.wait(IS_LIVE)


def test_owner_sets_a_password_after_back(hand, site_url):
    """Forms: _boards:password-setting"""
    hand.visit(make_room(site_url)["owner_url"])
    for password, done in (("first", "The password is set."), ("second", "The password is changed.")):
        hand.wait(IS_LIVE)
        hand.read("document.querySelector('#sharing').close()")
        hand.do("#share", Enter("#new-password", password), "#save-password")
        hand.wait_for_text(done)
        hand.visit("/livez")
        hand.back()


def test_export_of_a_board(hand, site_url, page):
    """Forms: _export:dialog"""

    def use(_):
        hand.wait(IS_LIVE)
        hand.read("(URL.createObjectURL = (file) => (window.exported = file.size, 'data:,'), window.exported = 0)")
        hand.do("#open-menu", "#menu [data-command=export]", "label:has([name=format][value=json])")
        hand.do("#export .button-primary")
        hand.wait("window.exported")

    twice(hand, make_room(site_url)["edit_url"], use)


def test_seed_of_the_boards_demo(hand):
    """Forms: _panels:seed-form"""

    def use(number):
        hand.wait(IS_LIVE)
        if not hand.read("document.querySelector('#seed').checkVisibility()"):
            hand.do("#open-proof")
        hand.do(Enter("#seed", str(number)), "#seed-form button")
        hand.wait_for_text(f"seed {number}.", "#break-note")

    twice(hand, "/liveboard", use)


def test_filter_of_the_api(hand):
    """Forms: docs:api-filter"""

    def use(number):
        hand.do(Enter("#api-filter", "livez" if number == 12 else "no such path"))
        hand.wait(f"document.querySelector('#api-none').hidden === {str(number == 12).lower()}")

    twice(hand, "/-/docs", use)


def test_search_of_the_manual(hand):
    """Forms: _frame:manual-search"""
    hand.visit("/-/manual")
    hand.send(Enter("[name=q]", "voucher"), ".manual-search button")
    hand.back()
    hand.send(Enter("[name=q]", "quorum"), ".manual-search button")
    assert hand.read("location.search") == "?q=quorum"
