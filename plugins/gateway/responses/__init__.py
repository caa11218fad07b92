"""Stored responses of the Responses API, and the conversations that they form."""
