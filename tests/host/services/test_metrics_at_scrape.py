"""A plugin's own integers become metrics when the host is scraped."""

from host.api import Metric
from host.services.metrics import MetricsPage, plugin_metrics

METRICS = (
    Metric("counter", "calls_total", "Calls"),
    Metric("gauge", "open", "Open calls"),
    Metric("counter", "errors_total", "Errors", labels=("kind",)),
)


def test_each_scrape_shows_the_current_values_and_a_counter_never_falls() -> None:
    registry, metrics = plugin_metrics("shop", METRICS)
    values: dict[str | tuple[str, ...], float] = {}
    metrics.read_at_scrape(lambda: values)
    for value, counted in ((5, 5), (5, 5), (7, 7), (1, 7), (3, 9)):
        values.update({"calls_total": value, "open": value, ("errors_total", "late"): value})
        assert registry.get_sample_value("shop_calls_total") == counted
        assert registry.get_sample_value("shop_errors_total", {"kind": "late"}) == counted
        assert registry.get_sample_value("shop_open") == value


def test_a_reader_that_raises_hides_only_its_own_plugin() -> None:
    page = MetricsPage()
    for name, values in (("broken", {"undeclared": 1.0}), ("shop", {"open": 2.0})):
        registry, metrics = plugin_metrics(name, METRICS)
        metrics.read_at_scrape(values.copy)
        page.attach(name, registry)
    text = page.render()
    assert b"shop_open 2.0" in text
    assert b"broken_" not in text
