"""The models of the `[plugins.gateway]` section of the configuration.

`Settings` is the root. A host imports these models to check its configuration even if it does not run the gateway. So
they must not open a connection or import the gateway's larger parts.
"""
