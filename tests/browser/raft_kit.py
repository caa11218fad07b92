"""What the tests of the Raft lab's pages share."""

REFUSED = ("status of 409", "status of 503")
"""What Chromium says of an answer that is a refusal, which the page tells in words."""
