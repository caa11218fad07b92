"""The app behind `/v1`, which reads the requests of clients and sends the answers.

`Api` admits a request, parses it into a `Call`, and hands it to `Delivery`. The answer comes from the cache, from a
shared flight, or from the request's own call. An `Exchange` records one request for metrics and logs. A reload builds a
new `Generation`, and `SharedState` holds what outlives it. This package leaves the choice of targets and all retries to
`upstream`.
"""
