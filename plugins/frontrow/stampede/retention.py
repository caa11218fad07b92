"""Decides which runs and comparisons are deleted, so that no visitor can push out those of others."""


def surplus(table: str) -> str:
    """The query for the ids to delete from a table with `id`, `visitor` and `started_at`.

    Administrators keep their newest `%(kept)s` rows, and all visitors together as many again. One visitor keeps at most
    `%(kept_each)s`. When the visitors' room is full, the visitor with the most rows loses the oldest.
    """
    return f"""
SELECT id FROM (
       SELECT *, row_number() OVER (PARTITION BY visitor = '' ORDER BY nth, started_at DESC, id DESC) AS place
         FROM (SELECT id, visitor, started_at,
                      row_number() OVER (PARTITION BY visitor ORDER BY started_at DESC, id DESC) AS nth
                 FROM {table}) AS numbered) AS placed
 WHERE place > %(kept)s OR visitor <> '' AND nth > %(kept_each)s
"""
