"""The dashboard, the failover proof, and the administration API with its commands."""
