"""Counters, metrics and live events. They never contain a prompt or an answer."""
