"""Checks the pages against the oldest supported browsers. `check.js` is the command."""
