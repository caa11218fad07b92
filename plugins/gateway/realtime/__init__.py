"""`/v1/realtime`: WebSocket sessions, relayed between a client and a provider."""
