"""The gateway learns from refusals, and from the providers' lists of models."""
