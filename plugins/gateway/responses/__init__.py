"""Stored responses of the Responses API, and the conversations that they form.

`ResponseStore` keeps each `StoredResponse` in Postgres or in memory. `ResponseState` is the history that one request
continues. `Owners` records which key created an id at a provider. A key must not read or continue another key's state.
"""
