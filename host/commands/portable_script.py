"""Adapts the SQL script of pg_restore to a server that differs from the one that was dumped.

Tables, rows and constraints pass unchanged, and an error in them fails the restore. What belongs to the first server
(its roles, tablespaces, monitoring extensions and internal column options) must not keep a backup from opening.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Final

# pg_restore writes this comment before each object.
_HEADER: Final = re.compile(rb"-- (?:Data for )?Name: (?P<name>.*); Type: (?P<type>[A-Z ]+); Schema: ")
_END_OF_ROWS: Final = b"\\.\n"
# pg_restore 17 and later sets this to its default, and earlier servers do not know it.
_UNKNOWN_BEFORE_17: Final = b"SET transaction_timeout = 0;\n"
# PostgreSQL 15.20 sets `pg_attver` on every column. An earlier pg_dump copies it, and an earlier server refuses it.
_COLUMN_OPTIONS: Final = re.compile(rb"(ALTER (?:FOREIGN )?TABLE ONLY .* ALTER COLUMN .* SET )\((.*pg_attver=.*)\);\n")
# The statements that may fail, by the type of their object. A table that needs a skipped extension still fails.
_OPTIONAL: Final[dict[bytes, tuple[bytes, ...]]] = {
    b"ACL": (b"GRANT ", b"REVOKE ", b"SET SESSION AUTHORIZATION "),
    b"DEFAULT ACL": (b"ALTER DEFAULT PRIVILEGES ",),
    b"EXTENSION": (b"CREATE EXTENSION ",),
    b"COMMENT": (b"COMMENT ON EXTENSION ",),
}
# A schema or an extension may hold objects that the dump does not have, so `pg_restore --clean` must leave it.
_DROP_OF_CONTAINER: Final = (b"DROP SCHEMA IF EXISTS ", b"DROP EXTENSION IF EXISTS ")
_SET_TABLESPACE: Final = b"SET default_tablespace = "
_TRY: Final = b"""DO $quartet$ BEGIN
%sEXCEPTION WHEN undefined_object OR undefined_table OR undefined_function OR undefined_file OR insufficient_privilege
  OR invalid_parameter_value OR feature_not_supported THEN RAISE WARNING 'skipped a statement of the dump: %%', SQLERRM;
END $quartet$;
"""


def portable(script: Iterable[bytes], *, cleans: bool = False) -> Iterator[bytes]:
    """Yield the script's lines. A statement that only the first server can run is removed, or fails with a warning.

    `cleans` says that the script was made with `--clean --if-exists`.
    """
    lines = iter(script)
    object_type = b""
    for line in lines:
        if header := _HEADER.match(line):
            object_type = header["type"]
        if object_type == b"TABLE DATA" and line.startswith(b"COPY "):
            yield line
            for row in lines:
                yield row
                if row == _END_OF_ROWS:
                    break
        elif object_type == b"" and line.startswith((_UNKNOWN_BEFORE_17, *_DROP_OF_CONTAINER)):
            continue
        elif cleans and object_type == b"SCHEMA" and line.startswith(b"CREATE SCHEMA "):
            yield b"CREATE SCHEMA IF NOT EXISTS " + line.removeprefix(b"CREATE SCHEMA ")
        elif options := _COLUMN_OPTIONS.fullmatch(line):
            kept = [option for option in options[2].split(b", ") if not option.startswith(b"pg_attver=")]
            if kept:
                yield b"%s(%s);\n" % (options[1], b", ".join(kept))
        elif line.startswith((_SET_TABLESPACE, *_OPTIONAL.get(object_type, ()))) and line.endswith(b";\n"):
            yield _TRY % line
        else:
            yield line
