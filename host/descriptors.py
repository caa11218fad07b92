"""The frozen records that a plugin's hooks return: routes, tasks, metrics, checks and so on.

Hooks are synchronous and do no I/O; the asynchronous work lives in the functions that these records hold, and the
host's supervisor runs it inside the plugin's own nursery.
"""

import re
from argparse import ArgumentParser, Namespace
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any, Literal, TypeVar

from pydantic import BaseModel

from host.base.asgi_types import ASGIApp as ASGIApp
from host.base.asgi_types import Message as Message
from host.base.asgi_types import Receive as Receive
from host.base.asgi_types import Scope as Scope
from host.base.asgi_types import Send as Send
from host.base.asgi_types import WebSocketPolicy as WebSocketPolicy
from host.base.remarks import Remark, Surroundings
from host.context import Service as Service

if TYPE_CHECKING:
    from host.asgi import Request
    from host.context import PluginContext

RestartPolicy = Literal["permanent", "transient", "temporary"]


@dataclass(frozen=True, slots=True)
class RedisRights:
    """What a plugin does with one group of keys or channels. `quartet doctor` names the rights that the user lacks.

    Attributes:
        pattern: the rule of `ACL SETUSER` for the keys ("~weather:*") or the channels ("&weather:*").
        commands: the commands, also those of scripts, with spaces between them: "get set xgroup|create".
        loss: what happens without these rights, as a clause that follows "so".
        vital: the rules ("+get", or the pattern) without which the plugin cannot work.
        sample: the beginning of a real key or channel, if the pattern without its * is too short for a narrower rule.
    """

    pattern: str
    commands: str
    loss: str = ""
    vital: tuple[str, ...] = ()
    sample: str = ""

    def __post_init__(self) -> None:
        if not re.fullmatch(r"[~&][^\s*?\[\\]*\*?", self.pattern):
            raise ValueError(f"a pattern is ~ or &, a name, and perhaps * at its end; found {self.pattern!r}")
        if not re.fullmatch(r"[a-z][a-z0-9_.| -]*", str(self.commands)):
            raise ValueError(f'commands are one string in lower case, such as "get set"; found {self.commands!r}')
        if not {*self.vital} <= {self.pattern, *(f"+{command}" for command in self.commands.split())}:
            raise ValueError(f'vital names the pattern or commands, such as ("+get",); found {self.vital!r}')


@dataclass(frozen=True, slots=True)
class PluginInfo:
    """A plugin's description and dependencies, which the host requests first.

    `requires_api` is the lowest `host.api.API_VERSION` it works with, as "MAJOR.MINOR"; another MAJOR is refused.
    `requires` are plugins that must be enabled, start before and stop after this one; `after` only orders the start.
    `services` are those it uses: asking the context for another is an error. `services_of` adds those that it uses
    under a given configuration (it is called with the validated model). `notes_of` says what a given configuration
    allows and its operator may not expect; `check-config` prints it. `config` models its own section of
    `[plugins.NAME]`. `migrations` is the folder with its numbered SQL files (`0001_seats.sql`), applied before its
    tasks start, when it has Postgres. Missing `version` means that of the distribution.

    Where the host has several workers, a plugin runs in "one" of them, and the others pass its requests on. "every" is
    for plugins that keep what they share in Postgres and Redis, as they must for several hosts. `workers_config` has
    the keys of its section that such a plugin needs then; what the operator sets is kept.

    `starts_without_postgres` gets the result of `quartet_setup` and says whether the tasks may start while Postgres is
    away. The plugin's pool then raises `ServiceUnavailable` until the host has applied the migrations.

    `breaking_migrations` names the files that earlier versions of the plugin cannot run on. The host applies one only
    when no such version is connected. All other files must only add, and earlier versions still start after them.
    With None, the host waits for nobody, and an earlier version refuses to start after any new file.

    `hookspecs` is the module or class with the hooks that it declares for other plugins. `extends` names the plugins
    whose hooks it implements. `redis_rights` are the keys, channels and commands that it uses in Redis.

    `review` gets the validated model and its surroundings, and names the settings that have no effect, refer to nothing
    or cannot be applied. `check-config`, the start, a reload and `doctor` all call it, and `notes_of` too.

    `reads_files` says whether a given configuration names files that the plugin reads itself. Each reload then counts
    as a change of the plugin's section, because the files may have changed.
    """

    summary: str
    requires_api: str = "1.0"
    version: str = ""
    requires: tuple[str, ...] = ()
    after: tuple[str, ...] = ()
    services: frozenset[Service] = frozenset()
    services_of: Callable[[Any], frozenset[Service]] | None = None
    config: type[BaseModel] | None = None
    migrations: Path | None = None
    docs_url: str = ""
    notes_of: Callable[[Any], Iterable[str]] | None = None
    workers: Literal["one", "every"] = "one"
    workers_config: Mapping[str, Any] = field(default_factory=dict)
    starts_without_postgres: Callable[[Any], bool] | None = None
    breaking_migrations: tuple[str, ...] | None = None
    hookspecs: ModuleType | type | None = None
    extends: tuple[str, ...] = ()
    redis_rights: tuple[RedisRights, ...] = ()
    review: Callable[[Any, Surroundings], Iterable[Remark]] | None = None
    reads_files: Callable[[Any], bool] | None = None

    def __post_init__(self) -> None:
        rights: object = self.redis_rights
        if not isinstance(rights, tuple | list) or not all(isinstance(each, RedisRights) for each in rights):
            raise TypeError("redis_rights is a tuple of RedisRights; a single one needs a comma after it")


AnyFunction = TypeVar("AnyFunction", bound=Callable[..., Any])
Answer = str | type[BaseModel] | tuple[str, type[BaseModel]]


@dataclass(frozen=True, slots=True)
class Operation:
    """One route of a mount, as `/openapi.json` and `quartet routes` describe it.

    As a decorator, it declares the route of a handler. `Router.include` then registers the handler, and
    `operations_of` returns the description. A handler can have several.

    `path` is complete (`/api/frontrow/holds/{token}`); `responses` maps a status code to a description, to a model of
    its body, or to both; `request` is the model of the JSON body. Statuses from 400 on without a model are problems,
    and what the host itself answers need not be named. `example` is a JSON body that works, which the API page offers.

    With `admin`, the host lets only administrators in, if the plugin's `requires_api` is "1.5" or later. An older
    plugin must call `ctx.require_admin` itself. So must a handler with `admin_or`, which names whom else it lets in.

    From `requires_api` "1.7" on, a `Router` refuses the inputs that a changing operation does not declare. `form` has
    the JSON Schema of each field of a form. `raw_body` declares a body without a model, such as a file.
    `own_inputs` leaves all inputs to the handler, for a protocol with rules of its own.
    """

    method: str
    path: str
    summary: str
    request: type[BaseModel] | None = None
    responses: Mapping[int, Answer] = field(default_factory=dict)
    parameters: tuple[Mapping[str, Any], ...] = ()
    admin: bool = False
    example: Mapping[str, Any] | None = None
    admin_or: str = ""
    form: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    raw_body: bool = False
    own_inputs: bool = False

    def __call__(self, handler: AnyFunction) -> AnyFunction:
        """Declare that the function or method handles this operation, and return it."""
        handler.__dict__["quartet_operations"] = (self, *self.declared_on(handler))
        return handler

    @staticmethod
    def declared_on(handler: object) -> "tuple[Operation, ...]":
        """The operations that decorate a handler, from the top down. Any other object has none."""
        return getattr(handler, "quartet_operations", ())


@dataclass(frozen=True, slots=True)
class RateLimit:
    """How many requests that change something one client may send: `per_s` in the long run, `burst` at once."""

    per_s: float
    burst: int

    def __post_init__(self) -> None:
        assert self.per_s > 0, f"a rate limit must be above zero, is {self.per_s} a second"
        assert self.burst >= 1, f"a rate limit must let one request pass, its burst is {self.burst}"


@dataclass(frozen=True, slots=True)
class Mount:
    """An ASGI app under a path prefix. The longest prefix wins; two plugins may not claim the same one.

    The app sees the whole path in `scope["path"]`, and an empty `root_path`. While its plugin is down the host answers
    503 in its stead. `body_bytes_max` and `request_timeout_s` narrow the host's own limits, None keeps them.
    `content_types` are those accepted on requests that change state (any other is answered 415). An operation
    that declares a `form` also accepts the two types of forms.
    `cross_origin` lets browsers of other sites in, for APIs whose callers carry their own credentials in a header.
    `websocket` says how its WebSockets treat slow clients.
    `rate_limit` is for requests that change state and for WebSockets that are opened, counted for each client: "site"
    counts them with those of all other mounts, a `RateLimit` is this mount's own, "none" is for apps that do it
    themselves, by key for instance.
    `lifespan` runs the app's ASGI lifespan with the plugin; `mount_app` sets it for apps of frameworks.
    `workers="one"` sends all its requests to the same worker, for state that a plugin keeps in memory.
    `detached` runs each request in a task of its own, which goes on after the answer and after the client has left;
    `mount_app` sets it. `own_cors` leaves the HTTP requests of other sites' pages, and their preflights, to the app.
    With `gives_way`, the mount is left out while another plugin has this path, or one above or below it.
    With `own_sign_in`, it gets requests without a person even on a private path: it checks keys or signatures itself.
    """

    path: str
    app: ASGIApp
    operations: tuple[Operation, ...] = ()
    content_types: tuple[str, ...] = ("application/json",)
    body_bytes_max: int | None = None
    request_timeout_s: float | None = None
    cross_origin: bool = False
    websocket: WebSocketPolicy = field(default_factory=WebSocketPolicy)
    rate_limit: Literal["site", "none"] | RateLimit = "site"
    lifespan: bool = False
    workers: Literal["one", "every"] = "every"
    detached: bool = False
    own_cors: bool = False
    gives_way: bool = False
    own_sign_in: bool = False


PageContext = Callable[[Mapping[str, str]], Awaitable[Mapping[str, Any]]]


@dataclass(frozen=True, slots=True)
class Page:
    """A page of the site: a Jinja template in `folder`, the folder's other files served beside it.

    `path` may hold parameters (`/frontrow/runs/{run_id}`). `context` is awaited at each request with those parameters
    and returns what the template sees, so that the page says something before its script runs; it may raise
    `HttpProblem`. `request_context` is awaited with the whole request instead, for a page that depends on who asks.
    The template extends `layout.html`. `nav` puts the page into the site's navigation. The host refuses a folder that
    holds the configuration, a secret's file or the data folder.

    `problem_template` replaces the site's `problem.html` at `problem_paths` and below, whoever reports the problem.
    It sees `problem` and what `problem_context` returns. That is also awaited while the plugin is down; if it raises,
    the site's own page is shown.

    With `is_shared`, all visitors whose context is the very same mapping get one rendering, with an ETag. Never change
    such a mapping; return a new one. The template sees no `site`, of `page` only `origin`, and must show no secret.
    """

    path: str
    title: str
    folder: Path
    template: str = "index.html"
    context: PageContext | None = None
    nav: bool = False
    request_context: "Callable[[Request], Awaitable[Mapping[str, Any]]] | None" = None
    problem_template: str = "problem.html"
    problem_paths: tuple[str, ...] = ()
    problem_context: "Callable[[Request], Awaitable[Mapping[str, Any]]] | None" = None
    is_shared: bool = False


@dataclass(frozen=True, slots=True)
class Task:
    """A background task in the plugin's nursery.

    `run` is called as `run()` or, when it has a parameter of that name, as `run(task_status=...)`: then the plugin is
    ready only once it called `task_status.started()`, within `start_timeout_s`. At stop, `ctx.draining` is set first;
    the task has `stop_timeout_s` to end by itself before it is cancelled; 0 cancels it at once.

    `restart` decides what its end means: "permanent" must never end, "transient" may return but not raise, and either
    breach fails the plugin, which is restarted whole; a "temporary" task that raises is logged and counted, no more.

    A `singleton` task runs in only one of all hosts and workers that share the database. It is cancelled when its
    process loses the lease, and called again when it regains it. The plugin is ready without it.
    """

    name: str
    run: Callable[..., Awaitable[None]]
    restart: RestartPolicy = "permanent"
    start_timeout_s: float = 30.0
    stop_timeout_s: float = 0.0
    singleton: bool = False


@dataclass(frozen=True, slots=True)
class Metric:
    """A metric of the plugin, exported as `NAME_OF_PLUGIN_name`; used as `ctx.metrics["name"]`.

    Labels must be bounded sets of values. `buckets` are upper bounds in the metric's unit, for histograms. Of a
    "counted_histogram" the plugin counts the buckets itself and shows them now and then (`CountedHistogram.show`).
    """

    kind: Literal["counter", "gauge", "histogram", "counted_histogram"]
    name: str
    help: str
    labels: tuple[str, ...] = ()
    buckets: tuple[float, ...] = ()


@dataclass(frozen=True, slots=True)
class HealthCheck:
    """A check run every `interval_s` under `timeout_s`; raising means unhealthy, and the error is the reason shown.

    While a `required` check fails, the plugin is not ready, and neither is the host if it requires the plugin (503 on
    `/readyz`); any other only marks the plugin degraded.
    """

    name: str
    check: Callable[[], Awaitable[None]]
    interval_s: float = 10.0
    timeout_s: float = 5.0
    required: bool = False


@dataclass(frozen=True, slots=True)
class Figure:
    """One measured number for the overview: `value` None means "not measured yet"; `measured_at` is Unix seconds.

    `adds_up`: each worker counts its own, and the sum is the host's. Otherwise the number measured last is shown.
    `source` says what was measured, such as demo traffic. The card shows the figures of one source below these words.
    """

    label: str
    value: float | str | None
    unit: str = ""
    measured_at: float | None = None
    adds_up: bool = False
    source: str = ""


@dataclass(frozen=True, slots=True)
class Card:
    """The plugin's place on the overview: the hard thing, the promise, and its live figures.

    `proof_url` is POSTed by the card's button with `proof_body` and answers the result as JSON with `verdict`. With
    `proves_at_start` the host posts it once after its start, as an administrator, and the card shows the result.
    """

    title: str
    href: str
    hard_thing: str
    promise: str
    figures: Callable[[], Awaitable[Sequence[Figure]]]
    proof_url: str = ""
    proof_body: Mapping[str, Any] = field(default_factory=dict)
    proves_at_start: bool = False


@dataclass(frozen=True, slots=True)
class Command:
    """A subcommand `quartet NAME-OF-PLUGIN name …`. `run` has the plugin's context and returns the exit code.

    `services` are those of the plugin's that it uses; None is all of them. What it does not use is not started.
    """

    name: str
    help: str
    run: "Callable[[PluginContext, Namespace], Awaitable[int]]"
    arguments: Callable[[ArgumentParser], None] | None = None
    services: frozenset[Service] | None = None
