"""An operator runs an app on two workers: bills its customers, gets an alert, and rotates its key under load."""

import csv
import json
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import openai
import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.plugins.gateway.budgets.meter import question, running_meter
from tests.waiting import wait_until

pytestmark = [pytest.mark.browser, pytest.mark.timeout(300)]

CLIENTS = 4


class SimulatedSlack(BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.texts.append(json.loads(self.rfile.read(int(self.headers["content-length"])))["text"])
        self.send_response(200)
        self.send_header("content-length", "0")
        self.end_headers()


@pytest.fixture
def slack():
    with ThreadingHTTPServer(("127.0.0.1", 0), SimulatedSlack) as server:
        server.texts = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def host_url(tmp_path, postgres_url, slack):
    webhook = tmp_path / "webhook"
    webhook.write_text(f"http://127.0.0.1:{slack.server_port}/services/secret")
    with running_meter() as meter:
        sets = (
            "server.workers=2",
            f'plugins.gateway.alert_webhook.file="{webhook}"',
            f'plugins.gateway.providers.meter.base_url="{meter.url}"',
            "plugins.gateway.prices.m={ input = 10, output = 10 }",
        )
        plugins = {"gateway": {"providers_from_environment": False}}
        with host_process(plugins, data_dir=tmp_path, postgres_url=postgres_url, sets=sets) as host:
            yield host.url


def client_of(host_url, secret):
    """Each request has its own connection, so the requests reach both workers."""
    return openai.OpenAI(
        base_url=f"{host_url}/v1", api_key=secret, max_retries=0, default_headers={"connection": "close"}
    )


def shown_secret(page):
    secret = page.locator("[data-made] pre")
    expect(secret).to_contain_text("sk-quartet-")
    return secret.inner_text().strip()


def create_key(page):
    page.get_by_text("Create a key").click()
    form = page.locator("form", has=page.get_by_role("button", name="Create key"))
    form.get_by_label("Name").fill("shop")
    form.get_by_label("Budget in USD").fill("1")
    form.get_by_label("Budget period").select_option("total")
    form.get_by_label("USD per customer").fill("0.4")
    form.get_by_label("Period per customer").select_option("total")
    form.get_by_role("button", name="Create key").click()
    return shown_secret(page)


def rotate_under_load(page, host_url, secret):
    """Returns the number of answers by secret. Any failed request raises."""
    secrets, answers, done = [secret], Counter(), threading.Event()

    def keep_asking():
        with client_of(host_url, secret) as client:
            while not done.is_set():
                client.api_key = used = secrets[-1]
                client.chat.completions.create(**question("load", words=1, max_tokens=1))
                answers[used] += 1

    def wait_for_answers():
        wanted = answers[secrets[-1]] + 10 * CLIENTS
        wait_until(lambda: answers[secrets[-1]] >= wanted or any(job.done() for job in jobs))

    with ThreadPoolExecutor(CLIENTS) as pool:
        jobs = [pool.submit(keep_asking) for _ in range(CLIENTS)]
        try:
            wait_for_answers()
            page.get_by_label("The old secret stops").select_option("in 1 hour")
            page.get_by_role("button", name="Rotate key").click()
            new = shown_secret(page)
            wait_for_answers()
            secrets.append(new)
            wait_for_answers()
            page.get_by_role("button", name="End overlap").click()
            page.get_by_role("button", name="Stop the old secret").click()
            expect(page.get_by_text("Ended the overlap of this key")).to_be_visible()
            wait_for_answers()
        finally:
            done.set()
    for job in jobs:
        job.result()
    return answers


def test_three_customers_are_billed_the_alert_arrives_and_a_rotation_fails_no_request(open_page, host_url, slack):
    page = open_page("/gateway/keys").page
    secret = create_key(page)
    with client_of(host_url, secret) as client:
        for customer, count in {"acme": 4, "<b>globex</b>": 3, "=initech": 1}.items():
            for _ in range(count):
                client.chat.completions.create(**question(customer))
        with pytest.raises(openai.RateLimitError, match="acme"):
            client.chat.completions.create(**question("acme"))

    page.goto(f"{host_url}/gateway/spend?by=customer")
    for customer, cost in {"acme": "$0.400000", "<b>globex</b>": "$0.300000", "=initech": "$0.100000"}.items():
        expect(page.get_by_role("row", name=customer)).to_contain_text(cost)
    with page.expect_download() as download:
        page.get_by_role("link", name="Export CSV").click()
    rows = csv.DictReader(download.value.path().read_text().splitlines())
    costs = {row["customer"]: float(row["cost_usd"]) for row in rows}
    assert costs == {"acme": 0.4, "<b>globex</b>": 0.3, "'=initech": 0.1}
    wait_until(lambda: slack.texts)

    page.goto(f"{host_url}/gateway/keys/shop")
    answers = rotate_under_load(page, host_url, secret)
    assert len(answers) == 2
    with client_of(host_url, secret) as client, pytest.raises(openai.AuthenticationError):
        client.chat.completions.create(**question("load"))
    (alert,) = slack.texts
    assert '"shop" has reached 80 %' in alert
    assert "$0.80 of $1.00" in alert
