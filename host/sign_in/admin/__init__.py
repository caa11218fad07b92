"""The administrator's secrets: the token, and the links, browser sessions and scraper's token that derive from it.

Links and sessions are signed, and stored nowhere. So they survive a restart, count on every host that has the same
token, and end with that token. `EndedPasses` remembers those that were used or signed out before their time.
"""
