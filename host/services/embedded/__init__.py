"""Real Postgres and Redis servers as child processes of the host, for the setting `"embedded"`.

`run_embedded_postgres` and `run_embedded_redis` each start a server in a task, and restart it when it dies. Its
`Endpoint` has the URL, the process id and the version. Programs that are missing are installed from conda-forge, and a
data folder of an older Postgres is upgraded. `python -m host.services.embedded` starts the servers for a program that
does not use Trio. A server must not be reachable from other machines.
"""

from host.services.embedded.directories import TakenByAnotherHost
from host.services.embedded.postgres import run_embedded_postgres
from host.services.embedded.redis import run_embedded_redis
from host.services.embedded.supervise import Endpoint, Restart

__all__ = ["Endpoint", "Restart", "TakenByAnotherHost", "run_embedded_postgres", "run_embedded_redis"]
