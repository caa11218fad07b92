"""The `[plugins.gateway]` section of the configuration."""
