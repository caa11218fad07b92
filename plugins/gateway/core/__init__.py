"""The gateway's decision logic: pure functions and state machines over events and an integer clock."""
