"""Shows requests and answers to the filters of other plugins.

`chain.Filters` chooses a key's filters and runs them on a request. `answers.AnswerFilter` stands between the gateway
and the client. Nothing here may let a text pass after a filter has failed.
"""
