"""Private real servers as children of the host: `postgres = "embedded"` and `redis = "embedded"`.

    run_embedded_postgres, run_embedded_redis   start one and keep it up, in a task
    Endpoint                                    where it is: URL, pid, version, restarts
    python -m host.services.embedded            the same for a process without Trio (tests, benchmarks)

A file each: `binaries` finds the programs, which `conda_forge` installs with `download`, `installing` says how to get
one that is missing, `directories` decides where and as whom they run, `launch` and `child` run them, `leftovers` ends
what an earlier host left, `wire` asks whether they answer, `supervise` restarts them. `redis` is one server;
`postgres` is `postgres_server` on the folders of `cluster`, which `upgrade` and `sql_copy` move to a newer major
version.
"""

from host.services.embedded.directories import TakenByAnotherHost
from host.services.embedded.postgres import run_embedded_postgres
from host.services.embedded.redis import run_embedded_redis
from host.services.embedded.supervise import Endpoint, Restart

__all__ = ["Endpoint", "Restart", "TakenByAnotherHost", "run_embedded_postgres", "run_embedded_redis"]
