"""A judge: a team of five works with the gateway for a month, and sends the same requests to the provider directly.

`provider` and `tool_servers` simulate other companies, `team` is the traffic, `site` the host with its operator, `days`
the calendar, and `verdicts` the judgement. No module here imports the gateway or its price library.
"""
