"""The names under which the book has the accounts of teams, customers and members. No key's id has a colon."""

import hashlib
from typing import Final

TEAM: Final = "team:"
CUSTOMER: Final = "customer:"
MEMBER: Final = "member:"
_HASH_CHARS: Final = 32


def customer_tenant(key_id: str, customer: str) -> str:
    """It has only a hash of the customer's name, so that the operator can erase the name."""
    digest = hashlib.sha256(customer.encode(errors="replace")).hexdigest()
    return f"{CUSTOMER}{key_id}:{digest[:_HASH_CHARS]}"


def member_tenant(team: str, tag: str) -> str:
    """`tag` is the end of the names of the person's keys."""
    return f"{MEMBER}{team}:{tag}"
