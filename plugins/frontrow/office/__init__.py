"""The work of organisers, clerks and operators.

`Programme` and `Prices` edit performances, `Desk` sells at the box office, `OrderChanges` refunds and exchanges places,
and `Auditor` counts the invariants. `Office` holds them for the pages in `app`, the API and the commands. A change must
lock rows in the order that a claim uses: orders, seats, areas, buyers.
"""
