"""The lab's HTTP routes, under /api/raft.

`LabRoutes` and `RuleSearch` parse a request, count it against the caller's limits and pass it on. Replays, branches and
searches compute for up to seconds, so `RecordingService` runs them as `jobs` in a child process. A handler must not
parse or replay a recording in the host's process.
"""
