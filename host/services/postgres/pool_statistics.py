"""The figures that a pool reports."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class PostgresStatistics:
    """The state of a pool. `size` counts connections that are open or being opened: `in_use` + `idle`.

    Totals are since the pool was made. `cancelled_total` counts callers that were cancelled while they waited for a
    connection or held one, `timeouts_total` those that got none in time, `refused_total` those beyond `waiters_max`,
    `lost_total` connections that broke, `closed_total` all that were closed, for age, damage or at the end.
    """

    name: str
    connections_max: int
    size: int
    in_use: int
    idle: int
    waiting: int
    waiting_peak: int
    acquired_total: int
    opened_total: int
    closed_total: int
    lost_total: int
    connect_failures_total: int
    timeouts_total: int
    refused_total: int
    cancelled_total: int
