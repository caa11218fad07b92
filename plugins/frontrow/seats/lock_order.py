"""The order in which FrontRow locks rows: orders, seats, areas, each by ascending id, and buyers last.

Two transactions that both keep this order cannot deadlock.
"""


def after(step: str) -> str:
    """SQL for a condition that is always true, and makes its query wait until the WITH query `step` has finished.

    Postgres runs the queries of a WITH in any order, and each only as far as another one reads it. To count the rows
    of `step`, it must run all of `step`, and so take all of its locks. The count depends on no row of the waiting
    query, so Postgres computes it once, before that query locks its first row.
    """
    return f"(SELECT count(*) FROM {step}) >= 0"
