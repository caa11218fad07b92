"""A log of finished requests that administrators can search.

`RequestLog` collects entries in memory and, with Postgres, writes them once per second. A request never waits for that
write. Prompts and answers are recorded only if the configuration says so.
"""
