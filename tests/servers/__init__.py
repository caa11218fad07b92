"""Real servers on loopback, set up as people rent them: with a standby, a pooler, Sentinels or as a cluster."""
