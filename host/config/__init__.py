"""Reads the host's configuration from the file, the environment and the command line, and checks it.

The sources are merged into one `RawConfig`, which remembers where each value came from. Pydantic models then turn it
into a frozen `Settings`, and each plugin's own model checks that plugin's section. One `ConfigError` reports all
mistakes, each with its place. A model is the only home of a key's default and description: the JSON Schema, the key
table and the shipped config.toml are generated from it.

This package must not import a plugin, start a service, or show the value of a secret.
"""
