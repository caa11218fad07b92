"""Counters, metrics and live events.

`Telemetry` adds each finished request's `Record` to plain integers, which the dashboard and the metrics read. `Live`
reports the steps of requests while somebody watches. Nothing here may contain a prompt or an answer.
"""
