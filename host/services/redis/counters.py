"""Counters of a `Redis`, across all its connections since its creation."""

from dataclasses import dataclass


@dataclass(slots=True)
class Counters:
    """Each has the name and the meaning of its field in `RedisStatistics`."""

    connections_opened_total: int = 0
    connections_lost_total: int = 0
    connect_failures_total: int = 0
    calls_sent_total: int = 0
    calls_unavailable_total: int = 0
    calls_unknown_total: int = 0
    refusals_total: int = 0
    timeouts_total: int = 0
    replies_discarded_total: int = 0
    in_flight_peak: int = 0
    window_full_total: int = 0
    bytes_sent_total: int = 0
    bytes_received_total: int = 0
    redirections_total: int = 0
