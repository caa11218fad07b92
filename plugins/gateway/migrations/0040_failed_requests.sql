-- A search for requests that failed, or whose client left, reads no others.
CREATE INDEX unanswered_requests ON gateway.requests (number) WHERE status <> 200;
