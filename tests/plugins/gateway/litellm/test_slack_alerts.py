"""The import takes over the webhook of Slack's alerts, prints no address, and names the alerts that it leaves out."""

import pytest

from plugins.gateway.litellm.conversion import converted
from tests.plugins.gateway.litellm.kit import section_of, written

URL = "https://hooks.slack.com/services/T0/B0/secret"
SLACK = "alerting: [slack]"


@pytest.mark.parametrize(
    ("general", "variable", "note"),
    [
        (SLACK, "SLACK_WEBHOOK_URL", "sends no other alert or report"),
        ("alerting: [slack, email]", "SLACK_WEBHOOK_URL", "email ignored"),
        ("alerting: [webhook]", None, "webhook ignored"),
        ("alert_types: [budget_alerts]", None, "alerting does not name slack"),
        (f"{SLACK}, alert_types: [daily_reports]", None, "no webhook is set"),
        (f"{SLACK}, alert_types: []", None, "no webhook is set"),
        (f"{SLACK}, alert_types: [budget_alerts, llm_too_slow]", "SLACK_WEBHOOK_URL", "llm_too_slow ignored"),
        (f"{SLACK}, alert_types: [outage_alerts]", "SLACK_WEBHOOK_URL", "both budgets and outages"),
        (f"{SLACK}, alert_to_webhook_url: {{budget_alerts: '{URL}'}}", "ALERT_WEBHOOK", "is not printed"),
        (f"{SLACK}, alert_to_webhook_url: {{budget_alerts: [os.environ/A, '{URL}']}}", "A", "the first address"),
        (f"{SLACK}, alert_to_webhook_url: {{llm_exceptions: '{URL}'}}", "SLACK_WEBHOOK_URL", "has one webhook"),
        (f"{SLACK}, alerting_threshold: 300", "SLACK_WEBHOOK_URL", "alerting_threshold: ignored"),
    ],
)
def test_the_webhook_of_slacks_alerts_is_carried_over(tmp_path, general, variable, note):
    path = written(tmp_path, f"general_settings: {{{general}}}")
    assert section_of(path).get("alert_webhook") == (variable and {"env": variable})
    assert note in converted(path)
    assert "secret" not in converted(path)


def test_the_routers_webhook_counts_if_the_proxy_has_none(tmp_path):
    router = "router_settings: {alerting_config: {webhook_url: os.environ/HOOK, alerting_threshold: 1}}\n"
    assert section_of(written(tmp_path, router))["alert_webhook"] == {"env": "HOOK"}
    both = written(tmp_path, f"{router}general_settings: {{{SLACK}}}")
    assert section_of(both)["alert_webhook"] == {"env": "SLACK_WEBHOOK_URL"}


def test_an_address_among_the_files_variables_is_named_and_not_printed(tmp_path):
    text = converted(
        written(tmp_path, f"general_settings: {{{SLACK}}}\nenvironment_variables: {{SLACK_WEBHOOK_URL: '{URL}'}}")
    )
    assert "SLACK_WEBHOOK_URL: its value is not printed; set it" in text
    assert URL not in text
