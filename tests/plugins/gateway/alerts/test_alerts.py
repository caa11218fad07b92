"""Each alert reaches the log and the webhook once, and again after a failed delivery."""

from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta

import pytest
import trio
from structlog.testing import capture_logs

from host.api import HostError, Secret
from plugins.gateway.alerts import service, spend_watch
from plugins.gateway.keys import manager
from tests.plugins.gateway.alerts.kit import TOKEN, receiving
from tests.plugins.gateway.keys import people_kit
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.scripted import open_scripted
from tests.waiting import eventually

PRICES = {"m": {"input": 1, "output": 0}}


@pytest.fixture(autouse=True)
def quick(monkeypatch):
    for name in ("LOOK_INTERVAL_S", "SEND_INTERVAL_S", "RETRY_S"):
        monkeypatch.setattr(service, name, 0.02)
    monkeypatch.setattr(manager, "WRITE_INTERVAL_S", 0.1)


@pytest.fixture
async def receiver():
    async with receiving() as started:
        yield started


@pytest.fixture(params=["memory", "postgres"])
def site(request, tmp_path, receiver):
    is_stored = request.param == "postgres"
    stored = {"use_postgres": True, "postgres_url": request.getfixturevalue("postgres_url")} if is_stored else {}

    @asynccontextmanager
    async def start(folder="data", *, has_webhook=True, **config):
        (tmp_path / folder).mkdir(exist_ok=True)
        webhook = {"alert_webhook": receiver.setting(tmp_path)} if has_webhook else {}
        async with open_scripted(tmp_path / folder, prices=PRICES, **webhook, **stored, **config) as (house, scripted):
            scripted.scripts |= {"a": bill_as_asked, "b": fail, "c": fail}
            yield house

    return start


only_postgres = pytest.mark.parametrize("site", ["postgres"], indirect=True)
only_memory = pytest.mark.parametrize("site", ["memory"], indirect=True)


async def bill_as_asked(asked):
    choice = {"index": 0, "message": {"role": "assistant", "content": "hi"}, "finish_reason": "stop"}
    usage = {"prompt_tokens": int(asked.body["messages"][0]["content"]), "completion_tokens": 1}
    await asked.whole(200, {"id": "c", "choices": [choice], "usage": usage})


async def fail(asked):
    await asked.error(503, "down")


async def spend(house, key, usd, model="a/m", **more):
    body = {"model": model, "max_tokens": 1, "messages": [{"role": "user", "content": str(round(usd * 10**6))}], **more}
    return await house.http.post("/v1/chat/completions", json=body, headers={"authorization": f"Bearer {key}"})


async def all_alerts(house, receiver):
    """The fields of all alerts so far. A further alert, which comes after them, shows that none is on its way."""
    name = f"last-{len(receiver.taken)}"
    await spend(house, await make(house, name, budget_usd=1), 1)
    await eventually(lambda: any(each.get("key") == name for each in receiver.fields))
    await eventually_delivered(house)
    return [each for each in receiver.fields if not each.get("key", "").startswith("last-")]


async def eventually_delivered(house):
    with trio.fail_after(30):
        while (await house.gateway.alerts.outbox.backlog())[0]:  # noqa: ASYNC110
            await trio.sleep(0.01)


async def set_budget(house, usd):
    (await house.http.patch("/api/gateway/keys/app", json={"budget_usd": usd})).raise_for_status()


async def test_a_budget_alerts_at_both_thresholds_and_its_429_has_the_reset(site, receiver):
    async with site(teams={"search": {"budget_usd": 11.5, "budget_period": "total"}}) as house:
        key = await make(house, "app", team="search", budget_usd=10, budget_period="day")
        await spend(house, key, 7.99)
        assert await all_alerts(house, receiver) == []
        receiver.taken.clear()
        await spend(house, key, 0.01)
        await receiver.texts(1)
        await spend(house, key, 2)
        tomorrow = (datetime.now(UTC) + timedelta(days=1)).date().isoformat()
        reset = f"The budget resets on {tomorrow} (UTC)."
        assert sorted(await receiver.texts(3)) == [
            f'The key "app" has reached 80 % of its daily budget: $8.00 of $10.00. {reset}',
            f'The key "app" has used up its daily budget: $10.00 of $10.00. {reset}',
            'The team "search" has reached 80 % of its total budget: $10.00 of $11.50. The budget does not reset.',
        ]
        names = {"account": "key", "key": "app", "team": "search"}
        amounts = {"percent": 80, "budget_period": "day", "spent_usd": 8, "budget_usd": 10, "resets_on": tomorrow}
        assert receiver.fields[0] == names | amounts
        assert reset in (await spend(house, key, 1)).json()["error"]["message"]


@only_postgres
async def test_an_estimate_of_a_killed_host_alerts_and_is_named_as_one(site, receiver):
    async with site() as house:
        await make(house, "app", budget_usd=10)
        async with house.gateway.ctx.postgres.transaction() as connection:
            await connection.execute("INSERT INTO gateway.holders VALUES ('dead', 'seat', 1, now())")
            await connection.execute("INSERT INTO gateway.holds VALUES ('app', 'dead', 9e9, 0)")
        [text] = await receiver.texts(1)
        assert "has reached 80 % of its monthly budget: $9.00 of $10.00." in text
        assert "estimate" in text


async def test_a_changed_budget_alerts_only_at_thresholds_that_are_new(site, receiver):
    async with site() as house:
        key = await make(house, "app", budget_usd=10)
        await spend(house, key, 12)
        await receiver.texts(1)
        for usd in (11, 13, 5, 0, 20):
            await set_budget(house, usd)
            assert len(await all_alerts(house, receiver)) == 1
        await spend(house, key, 4)
        assert len(await all_alerts(house, receiver)) == 2
        await set_budget(house, 15)
        alerts = await all_alerts(house, receiver)
        assert [(each["percent"], each["budget_usd"]) for each in alerts] == [(100, 10), (80, 20), (100, 15)]


async def test_only_customers_with_an_exception_alert_and_their_names_stay_text(site, receiver, monkeypatch):
    monkeypatch.setattr(spend_watch, "CUSTOMERS_PER_LOOK", 2)
    name = "<!channel> & <https://example.org|pay>"
    async with site() as house:
        exceptions = {"idle": 1, "free": "unlimited", "barred": 0, name: "2/week"}
        key = await make(house, "app", customer_budget_usd=1, customer_exceptions=exceptions)
        for customer in ("usual", "free", name):
            await spend(house, key, 2, user=customer)
        [text] = await receiver.texts(1)
        assert text.startswith('The customer "&lt;!channel&gt; &amp; &lt;https://example.org|pay&gt;" of the key "app"')
        assert receiver.taken[0]["blocks"][0]["text"] == {"type": "plain_text", "text": text, "emoji": False}
        assert [each["customer"] for each in await all_alerts(house, receiver)] == [name]
        if house.gateway.keys.is_stored:
            assert "channel" not in str(await house.gateway.ctx.postgres.fetch_all("SELECT * FROM gateway.alerts"))


@only_postgres
async def test_two_hosts_alert_once_about_their_sum_and_a_restart_repeats_nothing(site, receiver):
    async with site("one") as one, site("two") as two:
        key = await make(one, "app", budget_usd=10, customer_exceptions={"acme": 9})
        await eventually(lambda: "app" in two.gateway.admission.by_name)
        await spend(one, key, 4, user="acme")
        await spend(two, key, 4, user="acme")
        await receiver.texts(2)
        await eventually_delivered(one)
    async with site("one") as one:
        assert sorted(each["account"] for each in await all_alerts(one, receiver)) == ["customer", "key"]


async def test_a_failed_delivery_is_repeated_and_shown_without_the_address(site, receiver):
    is_repaired = trio.Event()

    async def redirect(asked):
        await asked.error(307, "moved", location="/elsewhere/1")

    async def hang_up(asked):
        pass

    async def gone(asked):
        await asked.error(404, f"Cannot POST {TOKEN}")
        if not is_repaired.is_set():
            receiver.refusals.append(gone)

    receiver.refusals += [redirect, hang_up, gone]
    async with site() as house:
        with capture_logs() as logged:
            await spend(house, await make(house, "app", budget_usd=1), 1)
            await eventually(lambda: len(receiver.scripted.asked) >= 4)
        with pytest.raises(HostError, match=r"answered 404\. Undelivered alerts: 1") as failure:
            await house.gateway.alerts.check()
        assert "secret" not in f"{failure.value} {logged}"
        is_repaired.set()
        assert len(await all_alerts(house, receiver)) == 1
        assert set(receiver.scripted.names) == {"services"}
        await house.gateway.alerts.check()


async def test_retry_after_holds_back_every_message(site, receiver):
    async def slow_down(asked):
        await asked.error(429, "rate_limited", retry_after=600)

    receiver.refusals.append(slow_down)
    async with site() as house:
        alerts = house.gateway.alerts
        for name in ("first", "second"):
            await spend(house, await make(house, name, budget_usd=1), 1)
            await eventually(lambda: receiver.scripted.asked)
        await alerts.look()
        await trio.sleep(0.2)
        await alerts.deliver()
        assert (await alerts.outbox.backlog())[0] == 2
        assert len(receiver.scripted.asked) == 1


async def test_a_provider_alerts_once_for_all_its_models_and_openings(site, receiver):
    async with site(breaker={"failures": 1, "pause": 0.1}, retries={"rounds": 1}) as house:
        key = await make(house, "app")
        await house.http.post("/api/gateway/simulated/simulated/fault", json={"kind": "error"})
        for model in ("simulated/echo", "b/m", "b/<!here>", "b/m", "c/m"):
            assert (await spend(house, key, 0, model)).status_code >= 500
            await house.gateway.alerts.look()
        assert [each["provider"] for each in await all_alerts(house, receiver)] == ["b", "c"]
        assert receiver.taken[0]["text"].startswith('The provider "b" is failing: its breaker opened for "m" at 20')


@only_memory
async def test_the_log_has_each_line_without_a_webhook(site):
    async with site(has_webhook=False) as house:
        with capture_logs() as logged:
            await spend(house, await make(house, "app", budget_usd=0.5), 0.4125)
            await house.gateway.alerts.look()
            await house.gateway.alerts.look()
        [line] = [each["event"] for each in logged if "alert" in each]
        assert line.startswith('The key "app" has reached 80 % of its monthly budget: $0.4125 of $0.50.')
        assert (await house.http.post("/api/gateway/alerts/test")).status_code == 409


@only_memory
async def test_the_webhook_can_be_tried_and_a_reload_changes_it(site, receiver):
    async with site() as house, receiving() as other:
        receiver.refusals.append(fail)
        assert "answered 503" in (await house.http.post("/api/gateway/alerts/test")).json()["detail"]
        assert house.gateway.reconfigure(house.gateway.settings.model_copy(update={"alert_webhook": Secret(other.url)}))
        (await house.http.post("/api/gateway/alerts/test")).raise_for_status()
        assert other.taken[0]["metadata"]["event_type"] == "test"


async def test_erasing_a_customer_drops_the_undelivered_alerts_about_it(site, receiver):
    receiver.refusals += [fail] * 100
    async with site() as house:
        key = await make(house, "app", customer_exceptions={'a "b"': 1, 'a "b" c': 1})
        for customer in ('a "b"', 'a "b" c'):
            await spend(house, key, 1, user=customer)
        await house.gateway.keys.budgets.flush()
        await house.gateway.alerts.look()
        (await house.http.post("/api/gateway/erase", json={"customer": 'a "b"'})).raise_for_status()
        assert (await house.gateway.alerts.outbox.backlog())[0] == 1


async def test_the_alerts_of_a_member_and_of_her_key_name_the_person(tmp_path, receiver):
    async with people_kit.open_site(tmp_path, alert_webhook=receiver.setting(tmp_path)) as host:
        await people_kit.put_team(host, "b", member_groups=["b"], member_budget_usd=1e-9)
        wanted = {"name": "laptop", "team": "b", "budget_usd": 1e-9}
        made = (
            (await host.http.post("/api/gateway/keys", json=wanted, headers=people_kit.ZOE)).raise_for_status().json()
        )
        (await people_kit.chat(host, {"authorization": f"Bearer {made['key']}"})).raise_for_status()
        of_member, of_key = sorted(await receiver.texts(2))
        assert of_member.startswith('The account of "Zoe" in the team "b" has used up its monthly budget')
        assert of_key.startswith(f'The key "{made["name"]}" of "Zoe" has used up')


@only_postgres
async def test_a_new_key_with_a_used_name_has_alerts_of_its_own(site, receiver):
    async with site() as house:
        for count in (1, 2):
            await spend(house, await make(house, "app", budget_usd=1), 1)
            assert (await receiver.texts(count))[-1].startswith('The key "app" has used up')
            await house.http.delete("/api/gateway/keys/app")
