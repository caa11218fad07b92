"""Finds the plugins, imports the enabled ones, checks their settings and puts them in starting order.

The result is an `Inventory`, which the host and commands such as `quartet routes` both read. A reload builds a new one,
so a mistake in the configuration changes nothing. The loader starts no plugin and imports no disabled one.
"""
