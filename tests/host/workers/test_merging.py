"""What several workers say becomes one document."""

from typing import Any

import pytest

from host.workers.merging import merged_host, merged_metrics, merged_overview, merged_readiness


def report(up: str = "", down: str = "", *, serves: bool = True) -> dict[str, Any]:
    return {"up": up.split(), "down": down.split(), "serves": serves, "lines": ["[+] shop"]}


@pytest.mark.parametrize(
    ("reports", "is_ready"),
    [
        ({1: report("shop lab"), 2: report("shop")}, True),
        ({1: report("shop lab"), 2: report("lab", "shop")}, False),
        ({1: report("shop"), 2: report("shop")}, False),
        ({1: report("shop lab"), 2: report("", "shop", serves=False)}, True),
        ({1: report("shop lab", serves=False)}, False),
        ({}, False),
    ],
    ids=["up", "down in one", "runs nowhere", "another still starts", "the last one drains", "nobody answers"],
)
def test_a_host_is_ready_while_each_required_plugin_is_up_wherever_it_runs(
    reports: dict[int, Any], is_ready: bool
) -> None:
    assert merged_readiness(reports, {"shop", "lab"})[0] is is_ready


def test_lines_of_readiness_name_the_worker() -> None:
    assert merged_readiness({2: report()}, set())[1] == ["[+] shop (worker 2)"]


def test_each_sample_has_its_worker_and_each_family_one_head() -> None:
    head = b"# HELP a_total Count\n# TYPE a_total counter\n"
    texts = {1: head + b'a_total 1.0\na_total{b="}"} 2.0\n', 3: head + b"a_total 4.0\n"}
    assert merged_metrics(texts) == (
        head + b'a_total{worker="1"} 1.0\na_total{worker="1",b="}"} 2.0\na_total{worker="3"} 4.0\n'
    )


def host_of(pid: int, *plugins: dict[str, Any]) -> dict[str, Any]:
    own = {"pid": pid, "uptime_s": pid, "started_at": pid, "loop_lag_ms": pid, "tasks": pid, "draining": False}
    own["refused_reload"] = []
    return {"version": "1", **own, "plugins": list(plugins)}


def record(name: str, state: str, reason: str = "", restarts: int = 0) -> dict[str, Any]:
    return {"name": name, "state": state, "reason": reason, "restarts": restarts}


def test_a_plugin_is_shown_once_in_its_worst_state() -> None:
    merged = merged_host(
        {
            1: host_of(10, record("shop", "ready", restarts=1), record("lab", "ready")),
            2: host_of(20, record("shop", "backoff", "it crashed", restarts=2)),
        }
    )
    shop, lab = merged["plugins"]
    assert (shop["state"], shop["reason"], shop["restarts"]) == ("backoff", "worker 2: it crashed", 3)
    assert (shop["workers"], lab["workers"]) == ([1, 2], [1])
    assert [worker["pid"] for worker in merged["workers"]] == [10, 20]
    assert (merged["started_at"], merged["uptime_s"], merged["tasks"]) == (10, 20, 30)


def test_figures_are_added_up_where_each_worker_counts_its_own() -> None:
    def overview(value: int | None, at: float) -> dict[str, Any]:
        figures = [
            {"label": "sold", "value": value, "unit": "", "measured_at": at, "adds_up": True},
            {"label": "p99", "value": value, "unit": "ms", "measured_at": at, "adds_up": False},
        ]
        card = {"plugin": "shop", "state": "ready", "figures": figures}
        return {"cards": [card], "host": host_of(1)}

    (card,) = merged_overview({1: overview(3, 9.0), 2: overview(4, 5.0), 3: overview(None, 10.0)})["cards"]
    assert [(figure["label"], figure["value"]) for figure in card["figures"]] == [("sold", 7), ("p99", 3)]
    assert "adds_up" not in card["figures"][0]
