"""Whatever a provider sends reaches the client, or ends in an error.

`providers` writes random answers, and `clients` reads what arrives. Both follow the APIs' references, and import
nothing of the gateway.
"""
