"""Keeps the office's accounts removed through a restore, and keeps their newest passwords and roles."""

from typing import Final

from host.api import LastingFact

_RECORD_REMOVALS: Final = """
INSERT INTO frontrow.removed_accounts SELECT (fact ->> 'created_at')::timestamptz FROM facts ON CONFLICT DO NOTHING"""
_REMOVE: Final = """
DELETE FROM frontrow.accounts WHERE created_at IN (TABLE frontrow.removed_accounts)
RETURNING format('the account %s stays removed', name)"""
# A sign-out leaves no record.
_END_SESSIONS: Final = """
WITH ended AS (DELETE FROM frontrow.sessions RETURNING true) SELECT 'the staff must sign in again' FROM ended LIMIT 1"""

_FIND_CHANGED: Final = """
SELECT created_at, changed_at, role, password FROM frontrow.accounts WHERE changed_at IS NOT NULL"""
_CHANGE: Final = """
UPDATE frontrow.accounts SET changed_at = later.changed_at, role = later.role, password = later.password
  FROM (SELECT DISTINCT ON (created_at) account.*
          FROM facts, jsonb_populate_record(NULL::frontrow.accounts, fact) AS account
         ORDER BY created_at, changed_at DESC) AS later
 WHERE accounts.created_at = later.created_at AND later.changed_at > coalesce(accounts.changed_at, '-infinity')
RETURNING format('the account %s keeps its newest password and role', accounts.name)"""
_LACKS_ACCOUNT: Final = """
(fact ->> 'created_at')::timestamptz NOT IN (SELECT created_at FROM frontrow.accounts
                                             UNION ALL TABLE frontrow.removed_accounts)"""

REMOVED_ACCOUNTS: Final = LastingFact(
    "removed accounts", "TABLE frontrow.removed_accounts", (_RECORD_REMOVALS, _REMOVE, _END_SESSIONS)
)
CHANGED_ACCOUNTS: Final = LastingFact("changed passwords and roles", _FIND_CHANGED, (_CHANGE,), waits=_LACKS_ACCOUNT)
