"""The raft lab as a visitor sees it: guesses, faults of every kind, the store, the evidence and its replay."""

import json
import re
from collections.abc import Iterator
from urllib.request import urlopen

import pytest
from playwright.sync_api import Locator, Page, Route, expect

from host.testing import ADMIN_HEADERS, host_process
from tests.browser.conftest import Open
from tests.browser.network import without_sockets
from tests.browser.raft_kit import REFUSED

pytestmark = [pytest.mark.browser, pytest.mark.timeout(300)]


@pytest.fixture(scope="module")
def host_url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """A host with the raft lab alone."""
    # A busy machine must not unseat the leaders that a test counts on.
    with host_process({"raft": {"election_timeout": 0.8}}, data_dir=tmp_path_factory.mktemp("host")) as host:
        yield host.url


def live(open_page: Open, tab: str = "", reduced_motion: str = "reduce", **options: object) -> Page:
    """The page with a whole cluster, its expert panels and one tab. Without a GPU, motion takes most of a core."""
    page = open_page("/raft-lab#expert", reduced_motion=reduced_motion, **options).page
    expect(page.locator("#phase")).to_have_text("Live.")
    heal(page)
    if tab:
        page.get_by_role("tab", name=tab).click()
    return page


def heal(page: Page) -> None:
    page.get_by_role("button", name="Heal all").click()
    expect(page.locator(".ring-node[data-state=up]")).to_have_count(5)
    expect(page.locator("#f-leader .live-value")).to_have_text(re.compile(r"^n\d$"))
    expect(page.locator("raft-ring")).to_have_attribute("aria-label", re.compile("All links pass"))


TRIES = 30
LONG_MS = 60_000
"""For replays and experiments, which take several seconds even on an idle machine."""


def term(page: Page) -> int:
    return int(page.locator("#f-term .live-value").inner_text())


def press(page: Page, bar: str, label: str, says: str) -> None:
    group = page.get_by_role("group", name=bar, exact=True)
    insist(group.get_by_role("button", name=re.compile(f"^{re.escape(label)}")), group.get_by_role("status"), says)


def insist(button: Locator, said: Locator, says: str) -> None:
    """Press until it is done: the leader may just have changed, and then the page says to try again."""
    for _ in range(TRIES):
        button.click()
        expect(said).not_to_have_text(re.compile("…$|^$"))
        if "ry again" not in said.inner_text():
            break
    expect(said).to_have_text(re.compile(says))


def test_the_page_is_useful_before_its_script_runs(open_page: Open) -> None:
    page = open_page("/raft-lab", java_script_enabled=False).page
    expect(page.locator("#caption")).to_have_text(re.compile(r"^(n\d leads term \d+\.)?$"))
    page.get_by_text("Expert panels:").click()

    expect(page.locator("#nodes tr")).to_have_count(5)
    expect(page.locator("#topologies > li")).to_have_count(7)
    expect(page.locator("#invariants li").first).to_be_visible()
    expect(page.get_by_role("heading", name="Network")).to_be_visible()


def test_another_leads_on_a_higher_term_after_the_leader_was_killed(open_page: Open) -> None:
    page = live(open_page, reduced_motion="no-preference", allowed=REFUSED)
    before = term(page)

    mark = page.locator("[data-outcome] verdict-mark")
    for _ in range(TRIES):
        page.get_by_role("button", name="Kill the leader").click()
        expect(mark).to_have_attribute("verdict", re.compile("holds|broke|unknown"), timeout=LONG_MS)
        if mark.get_attribute("verdict") != "unknown":
            break

    expect(mark).to_have_attribute("verdict", "holds")
    expect(page.locator("[data-sentence]")).to_have_text(re.compile(r"n\d took over from n\d in .* lost: 0 of \d+"))
    expect(page.locator(".ring-node[data-state=up][data-role=leader]")).to_have_count(1)
    expect(page.locator("#f-term .live-value")).not_to_have_text(str(before))
    assert term(page) > before
    expect(page.get_by_role("log", name="What happened")).to_contain_text("was killed")
    expect(page.locator("#logs td.entry").first).to_be_visible()
    expect(page.locator("raft-timeline .band").last).to_be_visible()
    expect(page.locator("raft-timeline .mark-fault").last).to_be_attached()


def test_a_guess_is_asked_for_before_and_judged_after(open_page: Open) -> None:
    page = live(open_page, "Guess first", allowed=REFUSED)
    expect(page.locator(".experiment")).to_have_count(8)
    card = page.locator("[data-experiment=how-many]")
    card.locator("summary").click()
    run = card.get_by_role("button", name="Try it")
    expect(run).to_be_disabled()

    card.get_by_role("radio", name="3").check(force=True)
    page.locator("#rewind-pause").click()
    expect(page.locator(".stage")).to_have_attribute("data-rewound", "")
    run.click()

    expect(page.locator(".stage")).not_to_have_attribute("data-rewound", "")
    expect(card.locator(".found-verdict")).to_have_text("You were right: 3.", timeout=LONG_MS)
    expect(card.locator(".found")).to_contain_text("With 2 dead it was committed, with 3 dead it was not")
    expect(page.locator("raft-experiments > [role=status]")).to_have_text("Right so far: 1 of 1.")
    expect(page.locator(".ring-node[data-state=up]")).to_have_count(5)


def test_a_dead_node_and_one_with_a_full_disk_are_shown_and_healed(open_page: Open) -> None:
    page = live(open_page, "Nodes", allowed=REFUSED)

    page.get_by_role("radio", name="n2").check()
    expect(page.locator(".ring-node[data-node='2']")).to_have_attribute("data-chosen", "")
    press(page, "Break a node", "Kill", "n2 was killed")
    row = page.locator("#nodes tr", has_text="n2").last
    expect(page.locator("#nodes tr").nth(2)).to_have_attribute("data-state", "down")
    expect(row).to_be_visible()
    expect(page.locator(".ring-node[data-node='2']")).to_have_attribute("data-state", "down")

    page.locator(".ring-node[data-node='3']").click()
    expect(page.get_by_role("radio", name="n3")).to_be_checked()
    press(page, "Disk and clock", "Disk slow", "takes 100 ms longer")
    press(page, "Disk and clock", "Clock ×2", "runs at 200 %")
    expect(page.locator(".ring-node[data-node='3'] .node-ails")).to_have_text("disk slow, clock ×2")

    heal(page)
    expect(page.locator(".ring-node[data-node='3'] .node-ails")).to_have_text("")
    expect(page.locator("#disk-faults .fault-note")).to_be_empty()


def test_a_member_is_added_and_removed(open_page: Open) -> None:
    page = live(open_page, "Nodes", allowed=REFUSED)

    members = page.get_by_role("group", name="Members", exact=True)
    for _ in range(TRIES):
        press(page, "Members", "Add a learner", r"n\d is a learner now")
        if "n6" in members.get_by_role("status").inner_text():
            break
        # An election hid the success of the first press, and the second added another node.
        press(page, "Members", "Fresh cluster", "a fresh cluster")
        heal(page)
    expect(page.locator(".ring-node")).to_have_count(6)
    expect(page.locator(".ring-node[data-node='6'] .node-ails")).to_have_text("learner")

    page.get_by_role("radio", name="n6").check()
    press(page, "Break a node", "Remove", "n6 was removed")
    expect(page.locator(".ring-node")).to_have_count(5)
    expect(page.get_by_role("radio", name="leader")).to_be_checked()


def test_a_link_is_cut_and_mended_by_a_press_on_it(open_page: Open) -> None:
    page = live(open_page, "Network", reduced_motion="no-preference")
    expect(page.locator("#links")).to_have_text("All links pass.")

    page.locator("[data-link='1-2'] .link-hit").click()
    expect(page.locator("#links")).to_have_text("Links: n1–n2 cut.")
    expect(page.locator("[data-link='1-2']")).to_have_class("link link-cut")

    page.locator("[data-link='1-2'] .link-hit").click()
    expect(page.locator("#links")).to_have_text("All links pass.")


def test_a_link_is_cut_one_way_and_slowed_the_other(open_page: Open) -> None:
    page = live(open_page, "Network")
    page.locator("#link-from").select_option("4")
    page.locator("#link-to").select_option("5")
    page.get_by_label("and back").uncheck()

    page.get_by_role("button", name="Cut", exact=True).click()
    expect(page.locator("#links")).to_have_text("Links: n4→n5 cut.")
    expect(page.locator("[data-link='4-5']")).to_have_class("link link-half")

    page.locator("#link-from").select_option("1")
    page.locator("#link-to").select_option("3")
    page.get_by_label("Delay, ms").fill("40")
    for unclear in ("", "0.04", "1,200"):
        page.get_by_label("Loss, %").fill(unclear)
        page.get_by_role("button", name="Set", exact=True).click()
        expect(page.locator("#link-said")).to_contain_text("Nothing was set")
    page.get_by_label("Loss, %").fill("10")
    page.get_by_role("button", name="Set", exact=True).click()
    expect(page.locator("#links")).to_contain_text("n1→n3 40 ms, loses 10 %")
    expect(page.locator("raft-ring .link-words")).to_have_text("40 ms, loses 10 %")
    heal(page)


def test_setting_a_delay_keeps_the_loss_that_somebody_else_has_set(open_page: Open, host_url: str) -> None:
    page = live(open_page, "Network")
    page.get_by_label("and back").uncheck()
    page.get_by_label("Delay, ms").fill("40")
    loss = {"action": "link", "from": 1, "to": 2, "loss": 100}
    assert page.request.post(f"{host_url}/api/raft/actions", data=loss, headers=ADMIN_HEADERS).ok
    page.get_by_role("button", name="Set", exact=True).click()
    expect(page.locator("#links")).to_contain_text("n1→n2 40 ms, loses 10 %")
    expect(page.get_by_label("Loss, %")).to_have_value("10")
    heal(page)


def test_the_network_is_split_into_groups_of_ones_choice(open_page: Open) -> None:
    page = live(open_page, "Network")
    for name, group in (("n1", "A"), ("n2", "B"), ("n3", "B"), ("n4", "B"), ("n5", "B")):
        page.get_by_role("radiogroup", name=f"Group of {name}").get_by_role("radio", name=group).check(force=True)

    page.get_by_role("button", name="Split the network").click()

    expect(page.locator("#split-said")).to_have_text("The network is split: n1 | n2, n3, n4, n5.")
    expect(page.locator(".link-cut")).to_have_count(4)
    heal(page)
    expect(page.locator("#split-said")).to_be_empty()


def test_a_fault_with_a_name_is_played_and_measured(open_page: Open) -> None:
    page = live(open_page, "Named faults", allowed=REFUSED)

    insist(page.get_by_role("button", name="Three against two"), page.locator("#scenario"), "Three against two")

    expect(page.locator("[data-measured=split-3-2] li")).to_have_text(
        re.compile(r"^with both: [\d,]+ ms, \d elections?$")
    )
    heal(page)
    expect(page.locator("#scenario")).to_be_empty()


def test_a_key_is_written_and_read_by_the_keyboard_alone(open_page: Open) -> None:
    page = live(open_page, "Nodes", allowed=REFUSED)
    page.get_by_role("tab", name="Nodes").focus()
    page.keyboard.press("End")
    expect(page.get_by_role("tab", name="Write and read")).to_be_focused()

    page.get_by_label("Key", exact=True).focus()
    page.keyboard.press("Control+a")
    page.keyboard.type("keyboard")
    page.keyboard.press("Tab")
    page.keyboard.press("Control+a")
    page.keyboard.type("alone")
    said = page.locator("#kv-said")
    for _ in range(TRIES):
        page.keyboard.press("Enter")
        expect(said).not_to_have_text(re.compile("…$|^$"))
        if "ry again" not in said.inner_text():
            break

    expect(said).to_have_text(re.compile(r"^Key keyboard = alone, committed at entry \d+ of term \d+"))
    expect(page.locator("#kv")).to_contain_text("alone")
    expect(page.get_by_label("Value", exact=True)).to_be_focused()
    insist(page.get_by_role("button", name="Get"), said, "^Key keyboard is alone, as of .* confirmed by a majority")


def test_a_key_is_changed_only_if_it_holds_what_is_expected_and_deleted(open_page: Open) -> None:
    page = live(open_page, "Write and read", allowed=(*REFUSED, "status of 404"))
    said = page.locator("#kv-said")
    page.get_by_label("Key", exact=True).fill("swapped")
    page.get_by_label("Value", exact=True).fill("one")
    insist(page.get_by_role("button", name="Put", exact=True), said, "swapped = one")

    page.get_by_label("Value", exact=True).fill("two")
    page.get_by_label("Expected value").fill("three")
    insist(page.get_by_role("button", name="Compare and set"), said, "[Tt]he key does not have the expected value")

    with page.expect_request("**/kv/swapped") as sent:
        page.get_by_label("Expected value").press("Enter")
    assert sent.value.post_data_json == {"value": "two", "expected": "three"}

    page.get_by_label("Expected value").fill("one")
    insist(page.get_by_role("button", name="Compare and set"), said, "swapped = two")

    page.get_by_label("Read by").select_option("stale")
    insist(page.get_by_role("button", name="Get"), said, "it may be old")

    insist(page.get_by_role("button", name="Delete"), said, "swapped is deleted")


def test_a_key_is_read_by_lease_once_the_nodes_run_with_it(open_page: Open) -> None:
    page = live(open_page, "Named faults", allowed=REFUSED)
    page.get_by_label("reads by lease").check()
    page.get_by_role("button", name="Apply and restart").click()
    expect(page.locator("#rules-said")).to_contain_text("reads by lease on")
    heal(page)

    page.get_by_role("tab", name="Write and read").click()
    page.get_by_label("Read by").select_option("lease")
    # The clocks of nodes that have just begun have agreed for no time yet: then it says so.
    get = page.get_by_role("button", name="Get")
    insist(get, page.locator("#kv-said"), "by the leader’s lease|clocks differ")

    page.get_by_role("tab", name="Nodes").click()
    press(page, "Members", "Fresh cluster", "a fresh cluster")


def test_the_last_seconds_are_exported_replayed_stepped_through_and_branched(open_page: Open) -> None:
    page = live(open_page, reduced_motion="no-preference")
    page.get_by_role("button", name="Export my run").click()
    expect(page.locator("#exported")).to_contain_text("The replay came to the same hash", timeout=LONG_MS)
    with page.expect_download() as download:
        page.get_by_role("link", name="Download the recording").click()
    assert download.value.path().stat().st_size > 0

    page.get_by_role("link", name="Watch it").click()
    where = page.locator("#replay-where")
    expect(page.locator("#phase")).to_have_text("A recording.", timeout=LONG_MS)
    expect(page.locator("#replay-hash verdict-mark")).to_have_attribute("verdict", "holds")
    expect(where).to_have_text(re.compile(r"^0\.00 of .* step 0 of"))

    on, back = page.get_by_role("button", name="Step forward"), page.get_by_role("button", name="Step back")
    on.click()
    expect(where).to_have_text(re.compile("step 1 of"))
    expect(page.locator("#step")).to_contain_text("Step 1 of")
    on.click()
    expect(page.locator("#step")).to_contain_text("Step 2 of")
    back.click()
    expect(page.locator("#step")).to_contain_text("Step 1 of")

    page.get_by_role("slider").press("End")
    expect(where).to_have_text(re.compile(r"step ([\d,]+) of \1$"))
    expect(page.locator(".ring-node")).to_have_count(5)
    expect(page.locator("raft-timeline .band").first).to_be_visible()

    last = where.inner_text().split()[-1].replace(",", "")
    expect(page).to_have_url(re.compile(f"&step={last}$"))
    before = page.url
    page.get_by_role("button", name="Branch").click()
    expect(page.locator("#branch-said")).to_contain_text("The branch starts at step", timeout=LONG_MS)
    expect(page.locator("#replay-hash")).to_contain_text("A branch, which was never live.")
    expect(page.locator("#recorded")).to_contain_text("was killed")
    assert page.url != before
    page.get_by_role("link", name="Back to the recording").click()
    expect(page).to_have_url(before)
    expect(page.locator("#phase")).to_have_text("A recording.", timeout=LONG_MS)


def test_the_steps_are_named_and_told_as_they_happen(open_page: Open) -> None:
    page = live(open_page)

    expect(page.locator("#ticker tr").last).to_contain_text(re.compile(r"n\d"))
    expect(page.locator("#ticker")).to_contain_text(re.compile(r"AppendEntries\w+\(\d, \d\)"))
    expect(page.locator("#meter")).to_have_text(re.compile(r"^\d+ frames/s, [\d.]+ kB/s$"))
    expect(page.locator("#linearizable")).to_contain_text("Linearizable: one store")
    expect(page.get_by_role("img", name=re.compile(r"n\d leads term \d+\. .* follow"))).to_be_visible()


def test_a_rule_is_left_out_and_a_promise_breaks(open_page: Open) -> None:
    page = live(open_page)
    row = page.get_by_role("row", name=re.compile("^vote once"))
    expect(row.get_by_role("link")).to_have_attribute("href", re.compile("^https://"))

    page.evaluate("() => { Math.random = () => 0; }")
    row.get_by_role("button", name="Leave it out vote-once").click()

    expect(row.get_by_role("status")).to_contain_text("VoteOnce is broken at the")
    expect(row.get_by_role("status")).to_contain_text("quartet raft sim --link v2s0.vote-once")


def test_what_is_not_in_sight_is_loaded_when_a_hand_is_at_the_page(open_page: Open) -> None:
    visit = open_page("/raft-lab", height=300)
    expect(visit.page.locator("#phase")).to_have_text("Live.")
    loaded = [request.url for request in visit.requests]
    assert not any(url.endswith("/raft-lab/panels/controls.js") for url in loaded)

    visit.page.keyboard.press("Tab")

    expect(visit.page.locator(".experiment")).to_have_count(8)
    expect(visit.page.locator("#logs td.entry").first).to_be_attached()


def test_a_restarted_host_is_noted_after_the_page_has_reconnected(open_page: Open, host_url: str) -> None:
    with urlopen(f"{host_url}/api/raft/state") as answer:
        state = json.load(answer)
    epochs = iter(["one", "two"])

    def serve(route: Route) -> None:
        epoch = next(epochs, "two")
        document = json.dumps({**state, "epoch": epoch, "id": f"{epoch}-0"})
        route.fulfill(content_type="text/event-stream", body=f"id: {epoch}-0\nevent: state\ndata: {document}\n\n")

    page = open_page("/-/docs").page
    without_sockets(page)
    page.route("**/api/raft/events", serve)
    page.goto("/raft-lab#expert")

    expect(page.locator("#restarted")).to_be_visible()
    expect(page.locator("#caption")).to_contain_text("Last seen:")
    expect(page.get_by_role("log", name="What happened")).to_contain_text("The host was restarted")


def test_each_panel_fits_a_phone(open_page: Open) -> None:
    page = live(open_page, width=360)

    for tab in page.get_by_role("tab").all():
        tab.click()
        expect(tab).to_have_attribute("aria-selected", "true")
        assert page.evaluate("document.documentElement.scrollWidth <= innerWidth"), tab.inner_text()


def test_messages_fly_until_the_visitor_asks_for_no_motion(open_page: Open) -> None:
    page = live(open_page, reduced_motion="no-preference")
    expect(page.locator(".ring-flights .flight").first).to_be_attached()

    page.emulate_media(reduced_motion="reduce")

    expect(page.locator(".ring-flights .flight")).to_have_count(0)
