"""Keeps renewed links and changed passwords through a restore, also those of a board that it brings back."""

from typing import Final

from host.api import LastingFact

LINKS_OF_ROOM: Final = """
CASE WHEN greatest(owner_renewals, edit_renewals, view_renewals, password_changes) > 0 THEN jsonb_build_object(
     'id', rooms.id, 'created_at', created_at, 'owned_by', owned_by, 'chosen_owner_key', chosen_owner_key,
     'owner_renewals', owner_renewals, 'edit_renewals', edit_renewals, 'view_renewals', view_renewals,
     'password_changes', password_changes, 'password', CASE WHEN password_changes > 0 THEN password END) END"""
"""SQL for the fact about a row of `rooms`. It is NULL while the board has its first links and password."""

# An ended board keeps no names of people, so it has no `owners`.
_FIND: Final = f"""
SELECT * FROM (SELECT {LINKS_OF_ROOM} AS links,
                      (SELECT coalesce(jsonb_agg(owners.*), '[]') FROM liveboard.owners WHERE room = id) AS owners
                 FROM liveboard.rooms
               UNION ALL SELECT links, NULL FROM liveboard.ended_rooms) AS boards
 WHERE links IS NOT NULL"""
# A name can be used again, so the time tells the boards apart. Each renewal raises the sum of the three numbers.
_NEWER: Final = """
CREATE TEMPORARY TABLE newer_links ON COMMIT DROP AS
SELECT DISTINCT ON (id) links.*, nullif(fact -> 'owners', 'null') AS owners
  FROM facts, jsonb_populate_record(NULL::liveboard.rooms, fact -> 'links') AS links
  JOIN liveboard.rooms AS dumped USING (id, created_at),
       LATERAL (SELECT links.owner_renewals::bigint + links.edit_renewals + links.view_renewals AS renewals) AS sum
 WHERE renewals > dumped.owner_renewals::bigint + dumped.edit_renewals + dumped.view_renewals
 ORDER BY id, renewals DESC"""
_RENEW: Final = """
UPDATE liveboard.rooms
   SET owned_by = links.owned_by, chosen_owner_key = links.chosen_owner_key, owner_renewals = links.owner_renewals,
       edit_renewals = links.edit_renewals, view_renewals = links.view_renewals, version = rooms.version + 1
  FROM newer_links AS links WHERE rooms.id = links.id
RETURNING format('the board %s keeps its renewed links', rooms.id)"""
_DELETE_OWNERS: Final = """
DELETE FROM liveboard.owners WHERE room IN (SELECT id FROM newer_links WHERE owners IS NOT NULL)"""
_ADD_OWNERS: Final = """
INSERT INTO liveboard.owners
SELECT owner.* FROM newer_links, jsonb_populate_recordset(NULL::liveboard.owners, owners) AS owner"""
_CHANGE_PASSWORDS: Final = """
UPDATE liveboard.rooms
   SET password = newest.password, password_changes = newest.password_changes, version = rooms.version + 1,
       listed = rooms.listed AND newest.password IS NULL
  FROM (SELECT DISTINCT ON (id, created_at) links.*
          FROM facts, jsonb_populate_record(NULL::liveboard.rooms, fact -> 'links') AS links
         ORDER BY id, created_at, password_changes DESC NULLS LAST) AS newest
 WHERE (rooms.id, rooms.created_at) = (newest.id, newest.created_at)
   AND newest.password_changes > rooms.password_changes
RETURNING format('the board %s keeps its changed password', rooms.id)"""
_LACKS_BOARD: Final = """
NOT EXISTS (SELECT FROM liveboard.rooms
             WHERE id = fact -> 'links' ->> 'id' AND created_at = (fact -> 'links' ->> 'created_at')::timestamptz)"""

RENEWED_LINKS: Final = LastingFact(
    "revoked board links", _FIND, (_NEWER, _RENEW, _DELETE_OWNERS, _ADD_OWNERS, _CHANGE_PASSWORDS), waits=_LACKS_BOARD
)
