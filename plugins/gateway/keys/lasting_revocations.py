"""Keeps keys revoked, rotated and paused through the restore of a dump, and people removed."""

from typing import Final

from host.api import LastingFact

_ACTIONS: Final = "('rotate', 'end overlap', 'pause', 'resume', 'revoke')"
_CHANGED_AT: Final = f"(SELECT max(at) FROM gateway.history WHERE account = keys.id AND action IN {_ACTIONS})"

# The secrets and the pause of each key that has had such a change. Its limits stay those of the dump.
_FIND_SECRETS: Final = f"""
SELECT id, made_at, digest, former_secrets, maker_id, maker_name, paused_by, changed_at
  FROM gateway.keys, LATERAL {_CHANGED_AT} AS last (changed_at) WHERE changed_at IS NOT NULL"""
_REPLACE_SECRETS: Final = f"""
UPDATE gateway.keys
   SET digest = later.digest, former_secrets = later.former_secrets, maker_id = later.maker_id,
       maker_name = later.maker_name, paused_by = later.paused_by
  FROM (SELECT DISTINCT ON (id, made_at) stored.*, (fact ->> 'changed_at')::timestamptz AS changed_at
          FROM facts, jsonb_populate_record(NULL::gateway.keys, fact) AS stored
         ORDER BY id, made_at, changed_at DESC) AS later
 WHERE (keys.id, keys.made_at) = (later.id, later.made_at) AND later.changed_at > coalesce({_CHANGED_AT}, '-infinity')
RETURNING format('the key %s %s', keys.name,
                 CASE keys.paused_by WHEN '' THEN 'keeps its newest secret' ELSE 'stays paused' END)"""
_LACKS_KEY: Final = """
NOT EXISTS (SELECT FROM gateway.keys WHERE id = fact ->> 'id' AND made_at = (fact ->> 'made_at')::timestamptz)"""

# A key that was rotated and still exists has its newest secret by now. Any other key with an ended secret was revoked.
_REVOKE: Final = """
WITH added AS (
    INSERT INTO gateway.revocations (at, digest, name, key_id, team, is_rotation)
    SELECT * FROM (SELECT at, digest, name, key_id, team, is_rotation
                     FROM facts, jsonb_populate_record(NULL::gateway.revocations, fact)
                   EXCEPT SELECT at, digest, name, key_id, team, is_rotation FROM gateway.revocations) AS later
     ORDER BY at
    RETURNING at, digest
)
DELETE FROM gateway.keys USING added WHERE keys.digest = added.digest AND made_at <= added.at
RETURNING format('the key %s stays revoked', name)"""

# JSON may hold a NUL character, which jsonb refuses.
_HISTORY: Final = "at, account, action, by_id, by_name, differences::text, entries"
_FIND_HISTORY: Final = f"SELECT {_HISTORY} FROM gateway.history WHERE action IN {_ACTIONS}"
_ADD_HISTORY: Final = f"""
INSERT INTO gateway.history (at, account, action, by_id, by_name, differences, entries)
SELECT at, account, action, by_id, by_name, differences::json, entries
  FROM (SELECT at, account, action, by_id, by_name, fact ->> 'differences' AS differences, entries
          FROM facts, jsonb_populate_record(NULL::gateway.history, fact - 'differences')
        EXCEPT {_FIND_HISTORY}) AS later
 ORDER BY at"""

# A new key must not get the id of one that was created after the dump, and with it that key's spend.
_ADD_NAMES: Final = """
INSERT INTO gateway.used_names SELECT fact ->> 'name', (fact ->> 'was_stored')::boolean FROM facts
    ON CONFLICT DO NOTHING"""
_REQUIRE_KEYS: Final = "INSERT INTO gateway.has_had_keys SELECT true FROM facts ON CONFLICT DO NOTHING"

_REMOVE_PEOPLE: Final = """
INSERT INTO gateway.people AS dumped
SELECT DISTINCT ON (tag) person.* FROM facts, jsonb_populate_record(NULL::gateway.people, fact) AS person
    ON CONFLICT (tag) DO UPDATE SET removed_at = excluded.removed_at WHERE dumped.removed_at IS NULL
RETURNING format('%s stays removed', id)"""
_UPDATE_GROUPS: Final = """
INSERT INTO gateway.memberships AS dumped
SELECT DISTINCT ON (person) later.* FROM facts, jsonb_populate_record(NULL::gateway.memberships, fact) AS later
 ORDER BY person, known_at DESC
    ON CONFLICT (person) DO UPDATE
   SET groups = excluded.groups, known_at = excluded.known_at, changed_at = excluded.changed_at
 WHERE dumped.known_at < excluded.known_at"""

# In this order: the secrets are compared by the dump's history, and the revocations by the newest secrets.
REVOCATIONS: Final = (
    LastingFact("rotated and paused keys", _FIND_SECRETS, (_REPLACE_SECRETS,), waits=_LACKS_KEY),
    LastingFact("revoked keys", "TABLE gateway.revocations", (_REVOKE,)),
    LastingFact("records of key changes", _FIND_HISTORY, (_ADD_HISTORY,)),
    LastingFact("used key names", "TABLE gateway.used_names", (_ADD_NAMES,)),
    LastingFact("requirements for a key", "TABLE gateway.has_had_keys", (_REQUIRE_KEYS,)),
    LastingFact("removed people", "SELECT * FROM gateway.people WHERE removed_at IS NOT NULL", (_REMOVE_PEOPLE,)),
    LastingFact("people's groups", "TABLE gateway.memberships", (_UPDATE_GROUPS,)),
)
