"""Alerts about budgets and breakers."""
