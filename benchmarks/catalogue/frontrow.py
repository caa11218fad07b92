"""The benchmarks of FrontRow."""

from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, count, release

_RAW: Final = "1,000 raw Redis commands"

FRONTROW: Final = (
    Entry(
        "stampede",
        "frontrow",
        "A stampede for one seat",
        "1,000 buyers inside the host, without HTTP, until the last verdict and the winner's durable commit. Each "
        "stampede follows two idle seconds.",
        (
            Measure(
                "median time to 1,000 verdicts",
                "median_ms",
                "ms",
                is_less_better=True,
                beside=(Beside(_RAW, "redis_floor_ms", is_floor=True), release("release.median_ms")),
            ),
            Measure("a visitor's stampede, on new connections", "visitor_ms", "ms", is_less_better=True),
            count("seats sold twice", "oversold", 0),
        ),
        ("--runs", "5", "--starts", "0"),
        quick=("--runs", "1", "--pause", "0.1"),
        limit_s=600,
        brief=("--runs", "2"),
        run="bench",
    ),
    Entry(
        "stampede_first",
        "frontrow",
        "The first stampede, and the slowest",
        "The same stampede on a host that has just started, and then many on a running one.",
        (
            Measure(
                "the first stampede after a start",
                "first.median_ms",
                "ms",
                is_less_better=True,
                beside=(Beside(_RAW, "first.redis_floor_ms", is_floor=True), release("release.first.median_ms")),
            ),
            Measure("p99 of all stampedes", "p99_ms", "ms", is_less_better=True),
        ),
        quick=("--runs", "1", "--starts", "1", "--pause", "0.1"),
        limit_s=600,
        module="stampede",
        is_detail=True,
    ),
    Entry(
        "http_stampede",
        "frontrow",
        "The stampede over HTTP",
        "1,000 keep-alive clients ask for one seat at once, until the last answer; then with Redis killed.",
        (
            Measure(
                "all answers",
                "total_ms",
                "ms",
                is_less_better=True,
                beside=(
                    Beside(
                        "smallest answering app",
                        "floor.total_ms",
                        is_floor=True,
                        phrase="the floor, an app that only answers, takes {}",
                    ),
                    release("release.total_ms"),
                ),
                phrase="Answering 1,000 buyers over HTTP takes {}",
            ),
            count("holds granted of 1,000", "created", 1),
            Measure("all bookings without Redis", "redis_down.bookings.total_ms", "ms", is_less_better=True),
            count("seats sold of one, without Redis", "redis_down.bookings.booked", 1),
        ),
        quick=("--rounds", "2"),
        run="bench",
    ),
    Entry(
        "arena",
        "frontrow",
        "An arena, sold out at once",
        "20,000 seats, 100,000 buyers with three tries each, all in flight, through holds and claims.",
        (count("seats sold twice", "oversold", 0),),
        arguments=("--rounds", "1"),
        quick=("--rounds", "1", "--buyers", "5000", "--seats", "1000"),
        limit_s=800,
        run="bench",
    ),
    Entry(
        "checkout",
        "frontrow",
        "Whole purchases",
        "96 clients hold, order and pay named tickets over HTTP. Processor time is "
        "that of the host, Postgres and Redis, and includes webhooks, invoices and events. The floor writes the same "
        "rows in five durable commits per purchase, from 8 connections, without HTTP or holds.",
        (
            Measure(
                "processor time per purchase",
                "cpu_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("plain SQL under pgbench", "pgbench.cpu_ms", is_floor=True), release("release.cpu_ms")),
            ),
            Measure(
                "purchases",
                "journeys_per_s",
                "per second",
                beside=(
                    Beside("plain SQL under pgbench", "pgbench.journeys_per_s", is_floor=True),
                    release("release.journeys_per_s"),
                ),
            ),
            Measure(
                "p99 of a purchase",
                "p99_ms",
                "ms",
                is_less_better=True,
                beside=(release("release.p99_ms"),),
                phrase="Among 96 clients, a purchase takes {} (p99)",
            ),
        ),
        quick=("--seconds", "1", "--rounds", "1"),
        limit_s=600,
    ),
    Entry(
        "pretix",
        "frontrow",
        "Beside pretix",
        "16 clients hold, order and pay seats through each API, on one Postgres and Redis. Then 1,000 buyers ask for "
        "the last seat, once. pretix runs with Celery, and with one gunicorn worker per core. Neither sends "
        "e-mails; only FrontRow asks a payment provider and writes invoices. pretix does much that FrontRow does not: "
        "several organisers, add-on products, waiting lists, gift cards, customer accounts and dozens of languages.",
        (
            Measure(
                "purchases",
                "purchases_per_s",
                "per second",
                beside=(
                    Beside(
                        "pretix",
                        "pretix.purchases_per_s",
                        phrase="pretix, which has many more features, completes {}",
                    ),
                ),
                times=10,
                headline="Ticket purchases per second, 16 clients (pretix has many more features)",
                phrase="Completes {} purchases per second for 16 clients",
            ),
            Measure(
                "purchases per second of processor time",
                "purchases_per_cpu_s",
                beside=(Beside("pretix", "pretix.purchases_per_cpu_s"),),
            ),
            Measure(
                "until 1,000 have an answer and one has paid",
                "last_seat.total_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("pretix", "pretix.last_seat.total_ms"),),
            ),
            Measure(
                "processor time for the last seat",
                "last_seat.cpu_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("pretix", "pretix.last_seat.cpu_ms"),),
            ),
            count("holds granted of 1,000", "last_seat.holds", 1),
            count("failed requests", "last_seat.failed", 0),
        ),
        quick=("--purchases", "16", "--rounds", "1", "--buyers", "50"),
        limit_s=900,
        run="bench-peers",
    ),
    Entry(
        "visitors",
        "frontrow",
        "A crowd on one page",
        "1,000 visitors ask one host for a theatre's page, its seat map and its free seats at the same moment. "
        "Processor time includes Postgres and Redis.",
        (
            Measure(
                "processor time per request",
                "request_cpu_us",
                "µs",
                is_less_better=True,
                beside=(
                    Beside("smallest answering app", "floor.request_cpu_us", is_floor=True),
                    release("release.request_cpu_us"),
                ),
            ),
            Measure(
                "until all have everything",
                "total_ms",
                "ms",
                is_less_better=True,
                beside=(release("release.total_ms"),),
            ),
            count("failed requests", "failed", 0),
        ),
        ("--rounds", "7"),
        quick=("--visitors", "100", "--rounds", "1"),
        run="bench",
        limit_s=600,
    ),
    Entry(
        "live_map",
        "frontrow",
        "A map with watchers",
        "A sale with 1,000 on its live seat map, and the same while their clients listen to a process beside the host.",
        (
            Measure(
                "purchases while 1,000 watch",
                "watched.journeys_per_s",
                "per second",
                beside=(
                    Beside("watchers on another process", "control.journeys_per_s", is_floor=True),
                    release("release.journeys_per_s"),
                ),
            ),
            Measure(
                "processor time for the watchers",
                "watching_host_cpu_share",
                "% of a core",
                is_less_better=True,
                scale=100,
            ),
            Measure(
                "p99 from a hold to the map",
                "watched.map_p99_ms",
                "ms",
                is_less_better=True,
                beside=(
                    Beside("p99 of a purchase, watchers elsewhere", "control.purchase_p99_ms", is_floor=True),
                    release("release.map_p99_ms"),
                ),
            ),
        ),
        quick=("--seconds", "1", "--watchers", "100", "--rounds", "1"),
        limit_s=600,
        is_detail=True,
    ),
)
