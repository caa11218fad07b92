"""Who may call each route of the site. A route that is not in here fails `test_callers.py`: decide, and add it.

For each one: who may call it, what does it tell them, and what does it cost the host?
"""

from typing import Final

PUBLIC: Final = """
GET /
GET /-/admin/sign-in
GET /-/docs
GET /-/events
GET /-/manual
GET /-/manual/files/{path:path}
GET /-/manual/search
GET /-/manual/{page:path}
GET /-/overview.json
GET /-/people
GET /-/person
GET /-/plugins
GET /-/plugins.json
GET /-/sign-out
GET /-/sign-out/scripts
GET /-/sign-out/scripts/{plugin}
GET /api/frontrow/chaos
GET /api/frontrow/check_run.py
GET /api/frontrow/comparisons
GET /api/frontrow/comparisons/{comparison_id}
GET /api/frontrow/comparisons/{comparison_id}/events
GET /api/frontrow/events
GET /api/frontrow/events/{event_id}
GET /api/frontrow/events/{event_id}/changes
GET /api/frontrow/events/{event_id}/map
GET /api/frontrow/events/{event_id}/picture
GET /api/frontrow/events/{event_id}/queue
GET /api/frontrow/events/{event_id}/queue/lottery
GET /api/frontrow/events/{event_id}/seats
GET /api/frontrow/events/{event_id}/state
GET /api/frontrow/faults
GET /api/frontrow/invariants
GET /api/frontrow/runs
GET /api/frontrow/runs/{run_id}
GET /api/frontrow/runs/{run_id}/events
GET /api/frontrow/runs/{run_id}/history
GET /api/frontrow/shop/colours.css
GET /api/frontrow/shop/icon.png
GET /api/frontrow/shop/icon.svg
GET /api/frontrow/shop/logo.png
GET /api/frontrow/venue-schema
GET /api/frontrow/venues
GET /api/frontrow/venues/{venue_id}
GET /api/gateway/demo/events
GET /api/gateway/demo/stats
GET /api/gateway/events
GET /api/gateway/stats
GET /api/liveboard/faults
GET /api/liveboard/figures
GET /api/liveboard/my-boards
GET /api/liveboard/rooms
GET /api/raft/events
GET /api/raft/kv/{key:path}
GET /api/raft/permissions
GET /api/raft/recordings
GET /api/raft/recordings/{id}
GET /api/raft/recordings/{id}/block
GET /api/raft/recordings/{id}/file
GET /api/raft/recordings/{id}/state
GET /api/raft/recordings/{id}/steps
GET /api/raft/rules
GET /api/raft/state
GET /api/raft/topologies
GET /benchmarks
GET /frontrow
GET /frontrow/door
GET /frontrow/events/{event_id}
GET /frontrow/lost-tickets
GET /frontrow/orders/{order_id}
GET /frontrow/programme
GET /frontrow/runs/{run_id}
GET /frontrow/shop/{name}
GET /gateway
GET /gateway/keys
GET /gateway/keys/{name}
GET /gateway/keys/{name}/customers
GET /gateway/providers
GET /gateway/requests
GET /gateway/requests/{number}
GET /gateway/spend
GET /health/liveliness
GET /health/liveness
GET /health/readiness
GET /healthz
OPTIONS /healthz
OPTIONS /readyz
GET /liveboard
GET /liveboard/{room}
GET /livez
GET /openapi.json
GET /raft-lab
GET /readyz
GET /writing
GET /writing/four-systems
GET /writing/frontrow-no-double-booking
GET /writing/liveboard-realtime-crdt
GET /writing/llm-gateway
GET /writing/raft-from-scratch
GET /writing/source/{path:path}
GET /writing/trio-host
POST /-/admin/sign-in
POST /-/sign-out
POST /api/frontrow/comparisons
POST /api/frontrow/events/{event_id}/best-available
POST /api/frontrow/events/{event_id}/queue
POST /api/frontrow/figures/claim
POST /api/frontrow/figures/sale
POST /api/frontrow/holds
POST /api/frontrow/invariants
POST /api/frontrow/lost-tickets
POST /api/frontrow/stampede
POST /api/gateway/demo/chat/completions
POST /api/gateway/demo/heal
POST /api/gateway/demo/simulated/{name}/fault
POST /api/gateway/figures/breaker
POST /api/gateway/figures/retries
POST /api/gateway/figures/stream
POST /api/gateway/proof
POST /api/gateway/proof/budget
POST /api/gateway/proof/cache
POST /api/liveboard/demo
POST /api/liveboard/lookups
POST /api/liveboard/proof
POST /api/liveboard/rooms
POST /api/raft/actions
POST /api/raft/failover
POST /api/raft/figures/commit
POST /api/raft/figures/partition
POST /api/raft/figures/vote
POST /api/raft/recordings
POST /api/raft/recordings/{id}/branch
POST /api/raft/replays
POST /api/raft/rules/{name}/search
POST /api/raft/runs
WEBSOCKET /-/live/{path:path}
"""
"""For everybody. The pages of the door and of the gateway's administration only tell strangers how to sign in."""

KEY: Final = """
DELETE /v1/files/{file_id}
DELETE /v1/responses/{response_id}
GET /v1/balance
GET /v1/batches
GET /v1/batches/{batch_id}
GET /v1/files
GET /v1/files/{file_id}
GET /v1/files/{file_id}/content
GET /v1/models
GET /v1/models/{model}
GET /v1/responses/{response_id}
GET /v1/responses/{response_id}/input_items
POST /mcp
POST /openai/deployments/{deployment}/chat/completions
POST /openai/v1/chat/completions
POST /v1/audio/speech
POST /v1/audio/transcriptions
POST /v1/audio/translations
POST /v1/batches
POST /v1/batches/{batch_id}/cancel
POST /v1/chat/completions
POST /v1/completions
POST /v1/embeddings
POST /v1/files
POST /v1/images/edits
POST /v1/images/generations
POST /v1/images/variations
POST /v1/messages
POST /v1/messages/count_tokens
POST /v1/moderations
POST /v1/rerank
POST /v1/responses
POST /v1/responses/compact
POST /v1/responses/input_tokens
POST /v1/responses/{response_id}/cancel
POST /v2/rerank
"""
"""For whoever shows a virtual key of the gateway, and for the signed-in members of its teams."""

OWNER: Final = """
DELETE /api/frontrow/bookings/{booking_id}
DELETE /api/frontrow/holds/{token}
DELETE /api/frontrow/orders/{order_id}
GET /api/frontrow/bookings/{booking_id}
GET /api/frontrow/events/{event_id}/queue/{ticket}
GET /api/frontrow/events/{event_id}/queue/{ticket}/events
GET /api/frontrow/orders/{order_id}
GET /api/frontrow/orders/{order_id}/calendar.ics
GET /api/frontrow/orders/{order_id}/invoices
GET /api/frontrow/orders/{order_id}/invoices/{file}
GET /api/frontrow/orders/{order_id}/tickets
GET /api/frontrow/orders/{order_id}/tickets.pdf
DELETE /api/liveboard/rooms/{room}
DELETE /api/liveboard/rooms/{room}/history
DELETE /api/liveboard/rooms/{room}/kept
DELETE /api/liveboard/rooms/{room}/password
GET /api/liveboard/rooms/{room}
GET /api/liveboard/rooms/{room}/archive/{rev}
GET /api/liveboard/rooms/{room}/certificate
GET /api/liveboard/rooms/{room}/digests/{rev}
GET /api/liveboard/rooms/{room}/images/{sha256}
GET /api/liveboard/rooms/{room}/times
PATCH /api/liveboard/rooms/{room}
PATCH /api/liveboard/rooms/{room}/rules
POST /api/frontrow/bookings
POST /api/frontrow/orders
POST /api/frontrow/orders/{order_id}/payment
POST /api/frontrow/payments/events
POST /api/frontrow/payments/stripe
POST /api/frontrow/quotes
POST /api/liveboard/rooms/{room}/crash
POST /api/liveboard/rooms/{room}/images
POST /api/liveboard/pdf/{room}
POST /api/liveboard/revivals/{room}
POST /api/liveboard/rooms/{room}/links/{link}
POST /api/liveboard/rooms/{room}/owners
POST /api/liveboard/rooms/{room}/qr-code
PUT /api/liveboard/rooms/{room}/kept
PUT /api/liveboard/rooms/{room}/password
WEBSOCKET /api/liveboard/rooms/{room}/socket
"""
"""For whoever knows a secret: the token of a hold, the id of an order, the key of a board.

Payment providers sign what they report with a secret, too.
"""

DOOR: Final = """
GET /frontrow/door/api/events/{event_id}/tickets
GET /frontrow/door/lists/{event_id}
POST /frontrow/door/api/codes
POST /frontrow/door/api/events/{event_id}/admissions
POST /frontrow/door/api/events/{event_id}/search
POST /frontrow/door/api/events/{event_id}/sync
"""
"""For whoever is signed in with an account of FrontRow's office."""

TEAM: Final = """
DELETE /api/gateway/keys/{name}
GET /api/gateway/keys
GET /api/gateway/spend
GET /api/gateway/spend.csv
GET /api/gateway/teams
PATCH /api/gateway/keys/{name}
POST /api/gateway/keys
POST /api/gateway/keys/{name}/pause
POST /api/gateway/keys/{name}/resume
POST /api/gateway/keys/{name}/rotate
DELETE /api/gateway/keys/{name}/overlap
GET /api/gateway/keys/{name}/history
GET /api/gateway/keys/{name}/customers
GET /api/gateway/teams/{name}/history
"""
"""For administrators. The signed-in members of a gateway's team get their own part."""

ADMINISTRATOR: Final = """
DELETE /api/frontrow/events/{event_id}/queue
DELETE /api/frontrow/subscriptions/{subscription_id}
DELETE /api/gateway/prices
DELETE /api/gateway/providers/{name}/lessons/{id}
DELETE /api/gateway/teams/{name}
DELETE /api/liveboard/storage/{room}
DELETE /api/raft/kv/{key:path}
GET /-/admin
GET /-/people.json
GET /metrics
GET /api/frontrow/operations
GET /api/frontrow/reconciliation
GET /api/frontrow/orders.csv
GET /api/frontrow/subscriptions
GET /api/gateway/prices
GET /api/gateway/providers/{name}/lessons
GET /api/gateway/requests
GET /api/gateway/requests/{number}
GET /api/gateway/usage
GET /api/liveboard/storage
PATCH /api/frontrow/events/{event_id}/queue
POST /-/people/remove
POST /api/frontrow/chaos
POST /api/frontrow/events
POST /api/frontrow/events/{event_id}/blocks
POST /api/frontrow/orders/{order_id}/refund
POST /api/frontrow/subscriptions
POST /api/frontrow/venues
POST /api/gateway/alerts/test
POST /api/gateway/cache/clear
POST /api/gateway/erase
POST /api/gateway/heal
POST /api/gateway/keys/{name}/settle
POST /api/gateway/teams/{name}/settle
POST /api/gateway/prices/update
POST /api/gateway/providers/lines
POST /api/gateway/providers/{name}/test
POST /api/liveboard/faults/crash
POST /api/liveboard/storage/{room}/owner-link
POST /api/gateway/simulated/{name}/fault
POST /api/raft/kv/sessions
PUT /api/frontrow/events/{event_id}/queue
PUT /api/frontrow/events/{event_id}/sale
PUT /api/gateway/prices
PUT /api/gateway/teams/{name}
PATCH /api/gateway/teams/{name}
PUT /api/raft/kv/{key:path}
"""

WITHOUT_PERSON: Final = """
GET /-/admin/sign-in
GET /-/person
GET /-/sign-out
GET /-/sign-out/scripts
GET /-/sign-out/scripts/{plugin}
GET /health/liveliness
GET /health/liveness
GET /health/readiness
GET /healthz
GET /livez
GET /readyz
OPTIONS /healthz
OPTIONS /readyz
POST /-/admin/sign-in
POST /-/sign-out
"""
"""Those of the tables above that a private site answers to anybody."""

PEOPLE: Final = {
    "nothing": (PUBLIC,),
    "team": (PUBLIC, KEY, TEAM),
    "ushers": (PUBLIC, DOOR),
    "admins": (PUBLIC, TEAM, ADMINISTRATOR),
}
"""The tables for a signed-in person, by group."""


def routes(table: str) -> list[tuple[str, str]]:
    """The methods and paths of one of these tables."""
    return [(method, path) for method, _, path in (line.partition(" ") for line in table.split("\n") if line)]


LEFT_OUT = {
    # Event streams: they do not end by themselves.
    r"/events$": "GET",
    r"/changes$": "GET",
    # Whole experiments, of seconds each, some of which kill servers. Their bodies are tested with what is hostile.
    r"^/api/frontrow/(stampede|chaos|comparisons)$": "POST",
    r"^/api/(gateway|liveboard)/proof$": "POST",
    r"^/api/raft/(failover|rules/.*)$": "POST",
}
