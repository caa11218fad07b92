"""The oldest version of Postgres that the host accepts, as an embedded server and as an operator's own."""

from typing import Final

POSTGRES_MAJOR_MIN: Final = 14
