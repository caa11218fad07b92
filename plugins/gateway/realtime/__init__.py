"""`/v1/realtime`, which relays WebSocket sessions between a client and a provider.

`Realtime` admits the client, and `SessionOpener` connects to a provider. The session then relays messages in both
directions and bills the usage that the provider reports. Sessions are neither translated nor cached.
"""
