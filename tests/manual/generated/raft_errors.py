"""The page of the error codes of Raft's store, lab and library."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, get_args

from host.api import HttpProblem, OutcomeUnknown
from plugins.raft.kv_client import problem_of
from plugins.raft.process.store_app import problem_of_members
from quartet_raft import MembershipError, NotTaken
from quartet_raft.core.effects import Reason
from tests.manual.generated.tools.calls import files_in
from tests.manual.generated.tools.error_tables import PLACEHOLDERS, SOURCE, Group, sections
from tests.manual.generated.tools.errors import PASSED_ON, PROBLEM, Computed, Error, Maker, Source
from tests.manual.regenerate import Page

_INTRODUCTION: Final = f"""\
This page lists the error codes of [the store's own HTTP routes](store.md#the-store-over-http), of the lab's API and of
the library. [etcd's API](etcd.md) answers with etcd's errors instead.

Over HTTP, an error is a JSON document. Its member `type` has the code, and its member `detail` has the message.
[Errors without a code](../operating/errors.md#errors-without-a-code) have the type `about:blank`.
If Raft refuses an action in the lab, such as adding a node, the status is 409 in place of 503.
In the library, the code is the attribute `reason` of `NotTaken`, or the attribute `type` of `MembershipError`.

{PLACEHOLDERS}"""
_REQUESTS: Final = "quartet_raft/requests.py"
_ABOUT_REQUESTS: Final = """\
After `unknown`, a write may have happened: [retry it with a session](store.md#retry-a-write-safely), or read the key.
After the other codes, the request had no effect.

- With `not-leader`, send the request to the node in the member `leader`.
- If `no-leader` lasts, read `problem` in `/status`.
- Only the library has `old-member`. It lasts until all members run
  [the newer state machine](differences.md#deploy-a-new-command)."""
_GROUPS: Final = (
    Group("Errors of the store"),
    Group("Errors of the group", _ABOUT_REQUESTS, lambda row: row.comes_from(_REQUESTS)),
    Group(
        "Errors of a node that does not serve",
        "Use another node. After `state-differs`, [repair this node](differences.md#repair-a-node-that-differs).",
        lambda row: row.comes_from("/gate.py", "/probes.py"),
    ),
    Group(
        "Errors of the login",
        "See [Log in as a client](certificates.md#log-in-as-a-client).",
        lambda row: row.statuses == [401],
    ),
    Group(
        "Errors when you change the members",
        "`quartet raft member list` shows the members and their numbers.",
        lambda row: row.comes_from("/members.py"),
    ),
)
_NOT_READY: Final = Computed("The message says why the node is not ready.")
_COMPUTED: Final = {
    "plugins/raft/kv_client.py:problem_of": PASSED_ON,
    "plugins/raft/lab/live/operator.py:_told": PASSED_ON,
    "plugins/raft/process/http.py:anything": _NOT_READY,
    "plugins/raft/process/store_app.py:problem_of_members": PASSED_ON,
    "plugins/raft/process/probes.py:readyz": _NOT_READY,
    "quartet_raft/network/members.py:add": Computed(
        "The message says why the node does not fit. "
        "If the node belongs to another group, start it on an empty data folder, with this group's `--group`."
    ),
}


def pages() -> list[Page]:
    source = Source([*files_in("plugins/raft"), *files_in("quartet_raft")], _COMPUTED)
    errors = [*source.made_by(PROBLEM), *_errors_of_library(source)]
    source.check()
    body = f"{_INTRODUCTION}\n\n{sections(errors, _GROUPS)}"
    return [Page("raft/errors.md", "Raft's error codes", SOURCE, body)]


def _errors_of_library(source: Source) -> Iterator[Error]:
    """The library's exceptions, with the statuses and codes that a node gives them."""
    for reason in get_args(Reason):
        problem = problem_of(NotTaken(reason, 0))
        yield Error(_REQUESTS, problem.type, (problem.status,), (problem.detail,))
    for error in source.made_by(Maker("OutcomeUnknown", ("message",)), needs_code=False):
        yield _answered_with(problem_of(OutcomeUnknown()), error)
    for error in source.made_by(Maker("MembershipError", ("text", "type"), code="type", message="text")):
        yield _answered_with(problem_of_members(MembershipError("", error.code)), error)


def _answered_with(problem: HttpProblem, error: Error) -> Error:
    return replace(error, code=problem.type, statuses=(problem.status,))
