"""The frozen records that a plugin's hooks return: routes, tasks, metrics, checks and so on.

Hooks are synchronous and do no I/O; the asynchronous work lives in the functions that these records hold, and the
host's supervisor runs it inside the plugin's own nursery.
"""

import re
from argparse import ArgumentParser, Namespace
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any, Literal, TypeVar, cast

from host.base.asgi_types import ASGIApp as ASGIApp
from host.base.asgi_types import Message as Message
from host.base.asgi_types import Receive as Receive
from host.base.asgi_types import Scope as Scope
from host.base.asgi_types import Send as Send
from host.base.asgi_types import WebSocketPolicy as WebSocketPolicy
from host.base.remarks import Remark, Surroundings
from host.context import Service as Service

if TYPE_CHECKING:
    from pydantic import BaseModel

    from host.asgi import Request
    from host.context import PluginContext

RestartPolicy = Literal["permanent", "transient", "temporary"]


@dataclass(frozen=True, slots=True)
class RedisRights:
    """The commands that a plugin uses on one group of Redis keys or channels. Since plugin API 1.5.

    An example is `RedisRights("~weather:*", "get set lpush")`. `quartet doctor` tests whether the Redis user has these
    rights, without changing data, and prints the `ACL SETUSER` line for the missing ones. If the operator has marked
    the plugin as `required`, the host makes the same test when it starts.
    """

    pattern: str
    """`~` and a key, or `&` and a channel. It may end with `*`."""
    commands: str
    """The commands in lower case, also those of scripts, with spaces between them: "get set xgroup|create"."""
    loss: str = ""
    """What happens without the rights, such as "forecasts are not cached"."""
    vital: tuple[str, ...] = ()
    """The rights that the plugin cannot work without, such as `("+get", "~weather:*")`. A missing one is reported as a
    failure instead of a warning.
    """
    sample: str = ""
    """The beginning of the key or channel to try. By default it is the pattern without `*`."""

    def __post_init__(self) -> None:
        if not re.fullmatch(r"[~&][^\s*?\[\\]*\*?", self.pattern):
            raise ValueError(f"a pattern is ~ or &, a name, and perhaps * at its end; found {self.pattern!r}")
        if not re.fullmatch(r"[a-z][a-z0-9_.| -]*", str(self.commands)):
            raise ValueError(f'commands are one string in lower case, such as "get set"; found {self.commands!r}')
        if not {*self.vital} <= {self.pattern, *(f"+{command}" for command in self.commands.split())}:
            raise ValueError(f'vital names the pattern or commands, such as ("+get",); found {self.vital!r}')


@dataclass(frozen=True, slots=True)
class LastingFact:
    """A kind of fact that [the restore of a dump](docs/operating/backups.md#what-stays-true) must not take back.

    `quartet restore --replace` runs `find` on the database that it replaces, if the dump is of the same site. The
    plugin's next start runs `apply` after its migrations, and before its tasks and routes. If a statement fails, the
    plugin does not start. Since plugin API 1.9.

    ```python
    LastingFact(
        "revoked tokens",
        find="SELECT id FROM tide.tokens WHERE is_revoked",
        apply=(
            "UPDATE tide.tokens SET is_revoked = true FROM facts WHERE id = (fact ->> 'id')::uuid AND NOT is_revoked"
            " RETURNING 'the token ' || name || ' stays revoked'",
        ),
    )
    ```

    Only add to what the dump knows. The dump may be newer than the replaced database, a fact may come twice, and
    an earlier version of the plugin may have found it. A restore also takes sequences back, so a serial number alone
    may name another row.
    """

    name: str
    """A plural noun for the operator. It is stored with the facts, so keep it."""
    find: str = ""
    """A query for the facts. Select explicit records: that a row is missing proves nothing."""
    apply: tuple[str, ...] = ()
    """Statements that run in one transaction. The table `facts` has each found row as JSON, in its column `fact`.
    The host logs each row that a statement returns, so return a sentence for each change.
    """
    waits: str = ""
    """An SQL condition on `fact`, checked after `apply`. These facts are kept for the next restore, and all others are
    deleted. Use it for the rows that this dump lacks, because the operator may try another dump.
    """
    if_unknown: tuple[str, ...] = ()
    """Statements for a restore that has found no database of the same site, unless the operator has said `--moved`."""

    def __post_init__(self) -> None:
        if any(isinstance(cast(object, statements), str) for statements in (self.apply, self.if_unknown)):
            raise TypeError("apply and if_unknown are tuples of statements; a single one needs a comma after it")


@dataclass(frozen=True, slots=True)
class Article:
    """An article about the plugin, at `/writing/SLUG`. `PluginInfo.articles` lists it. Since plugin API 1.9.

    The host serves it while the plugin is enabled, also when the plugin is down. The plugin's card links to its first
    article. This is the template `tides.html` for `Article("tides", "Tides", "Why they turn.", folder)`:

    ```html
    {% extends "writing/_article.html" %}
    {% from "writing/_parts.html" import cite with context %}
    {% from "proof_card.html" import proof_card with context %}
    {% block body %}
    <div class="prose">
      <p>The moon does it. {{ cite("quartet_tide/pulse.py", "Pulse") }} has the code.</p>
      {{ proof_card("tide") }}
    </div>
    {% endblock %}
    ```

    `cite` links to a source file, **which the host then shows to everybody**. Its path begins with your package's name.
    `writing/_parts.html` also has macros for code with notes, diagrams and interactive figures, and describes them.
    """

    slug: str
    """The last part of the address, in lower case with hyphens. The template is `SLUG.html`."""
    title: str
    """The heading."""
    summary: str
    """One sentence for the list of articles."""
    folder: Path
    """The folder of the template. Its other files are public below `/writing/SLUG/`, like those of a `Page`."""

    def __post_init__(self) -> None:
        if not re.fullmatch(r"[a-z0-9]+(-[a-z0-9]+)*", self.slug):
            raise ValueError(f'a slug has lower-case letters, digits and hyphens, as in "a-b"; found {self.slug!r}')

    @property
    def path(self) -> str:
        """The article's address."""
        return f"/writing/{self.slug}"


@dataclass(frozen=True, slots=True)
class PluginInfo:
    """A plugin's description and dependencies, which the hook `quartet_info` returns."""

    summary: str
    """One line about the plugin."""
    requires_api: str = "1.0"
    """The lowest `API_VERSION` that the plugin works with. A host refuses the plugin if its own version is lower,
    or has another first number. The value changes nothing else.
    """
    version: str = ""
    """The plugin's version. By default it is the distribution's version."""
    requires: tuple[str, ...] = ()
    """The plugins that must be enabled. They start before this plugin, and stop after it."""
    after: tuple[str, ...] = ()
    """The plugins that start first if they are enabled."""
    services: frozenset[Service] = frozenset()
    """The services that the plugin uses. The context offers only these."""
    services_of: Callable[[Any], frozenset[Service]] | None = None
    """A function that returns further services for a given configuration."""
    config: "type[BaseModel] | None" = None
    """The pydantic model of the section `[plugins.NAME]`. Unknown keys are always refused. The model must not have the
    host's keys, such as `enabled` and `on_failure`.
    """
    migrations: Path | None = None
    """A folder of numbered SQL files, such as `0001_seats.sql`.

    Before the plugin's tasks start, the host creates the plugin's schema. It then applies each file once, in order, in
    a transaction under an advisory lock. So a file must not commit or roll back. Never change an applied file.

    Write each table's name with the schema, as in `weather.stations`. Otherwise the table may land in the host's
    schema.
    """
    docs_url: str = ""
    """A link to the plugin's documentation."""
    notes_of: Callable[[Any], Iterable[str]] | None = None
    """A function that returns warnings about a given configuration. The host shows them in its [review of the
    configuration](docs/operating/configuration.md#the-review).
    """
    workers: Literal["one", "every"] = "one"
    """Whether the plugin runs in "one" of the host's [worker processes](docs/operating/workers.md), or in "every" one.

    With "one", the plugin runs in the worker that leads, and the other workers pass its requests on. When the leader
    ends, the plugin starts again in another worker, with the same `data_dir`.

    With "every", the plugin must keep its shared state in Postgres or Redis, as it must for several hosts.
    `ctx.siblings` reaches the plugin in the other workers.
    """
    workers_config: Mapping[str, Any] = field(default_factory=dict)
    """Defaults for keys of the plugin's section that apply only with several workers."""
    starts_without_postgres: Callable[[Any], bool] | None = None
    """A function that gets the result of `quartet_setup`, and says whether the tasks may start without Postgres. Since
    plugin API 1.3.

    If the function returns true while Postgres is unreachable, the tasks start anyway and the plugin is degraded. Its
    pool raises `ServiceUnavailable` until the host has applied the migrations.
    """
    breaking_migrations: tuple[str, ...] | None = None
    """The files that [earlier versions of the plugin cannot run on](docs/plugins/compatibility.md#migrations), or `()`.
    With None, an earlier version refuses to start after any new file. Since plugin API 1.4.
    """
    hookspecs: ModuleType | type | None = None
    """The module or class with the hooks that the plugin declares for other plugins. Since plugin API 1.5."""
    extends: tuple[str, ...] = ()
    """The plugins whose hooks this plugin implements. Since plugin API 1.5."""
    redis_rights: tuple[RedisRights, ...] = ()
    """The keys, channels and commands that the plugin uses, as a tuple of `RedisRights`. Since plugin API 1.5."""
    review: Callable[[Any, Surroundings], Iterable[Remark]] | None = None
    """A function of the configuration and its `Surroundings`, which yields a `Remark` for each doubtful setting.
    `quartet check-config`, the start, a reload and `quartet doctor` all call it. Since plugin API 1.7.
    """
    reads_files: Callable[[Any], bool] | None = None
    """A function that says whether a given configuration names files that the plugin reads itself. Each reload then
    counts as a change of the plugin's section. Since plugin API 1.8.
    """

    lasting_facts: tuple[LastingFact, ...] = ()
    """What must stay true after the restore of an older dump, as a tuple of `LastingFact`. Since plugin API 1.9."""
    articles: tuple[Article, ...] = ()
    """The plugin's articles, as a tuple of `Article`. Since plugin API 1.9."""
    sign_out_script: Path | None = None
    """A JavaScript module that says [what a sign-out clears in the browser](docs/plugins/browser.md#sign-out). Since
    plugin API 1.9.
    """

    def __post_init__(self) -> None:
        if isinstance(cast(object, self.articles), Article):
            raise TypeError("articles is a tuple of Article; a single one needs a comma after it")
        script = self.sign_out_script
        if script is not None and not (script.suffix == ".js" and script.is_file()):
            raise ValueError(f"sign_out_script must be a file whose name ends with .js; found {script}")
        if isinstance(cast(object, self.lasting_facts), LastingFact):
            raise TypeError("lasting_facts is a tuple of LastingFact; a single one needs a comma after it")
        if len({kind.name for kind in self.lasting_facts}) < len(self.lasting_facts):
            raise ValueError("two of lasting_facts have the same name")
        if self.lasting_facts and self.migrations is None:
            raise ValueError("lasting_facts needs migrations, because a restore knows a plugin by them")
        rights: object = self.redis_rights
        if not isinstance(rights, tuple | list) or not all(isinstance(each, RedisRights) for each in rights):
            raise TypeError("redis_rights is a tuple of RedisRights; a single one needs a comma after it")


AnyFunction = TypeVar("AnyFunction", bound=Callable[..., Any])
Answer = str | type["BaseModel"] | tuple[str, type["BaseModel"]]


@dataclass(frozen=True, slots=True)
class Operation:
    """One route of a mount, as `/openapi.json` and `quartet routes` describe it.

    Since plugin API 1.3, it is also a decorator that declares the route of a function or method. A handler can have
    several.

    ```python
    class Stations:
        @Operation("GET", "/api/weather/{station}", "Read a station", responses={200: Reading, 404: "No such station"})
        async def read(self, request: Request) -> Response: ...


    Mount("/api/weather", Router(Stations()), operations_of(Stations))
    ```

    A `Router` [refuses the inputs](docs/operating/serving.md#unknown-inputs) that the operation does not declare in
    `parameters`, `request`, `form` or `raw_body`, and the log names them. The router uses the operation that the mount
    lists for the route, or else the operation on the handler. A route without any operation is not checked.
    """

    method: str
    """The HTTP method."""
    path: str
    """The complete path, with its parameters in braces. Write a parameter that may contain slashes as `{name:path}`."""
    summary: str
    """One line about the route."""
    request: "type[BaseModel] | None" = None
    """The pydantic model of the JSON body. If one of its nested models sets `extra` to "allow" or "ignore", all models
    of that body must set `extra`.
    """
    responses: Mapping[int, Answer] = field(default_factory=dict)
    """For each status, a description, a model of the body, or both as a pair. The host adds the statuses that it or
    `Request.json` can answer.
    """
    parameters: tuple[Mapping[str, Any], ...] = ()
    """The parameters, written as in OpenAPI.

    An example is `({"name": "days", "in": "query", "schema": {"type": "integer"}},)`. The host checks the parameters of
    the query, and the handler checks headers and the path.

    - A name that ends with `*` matches all names that begin with the text before the `*`.
    - A parameter may be repeated only if its type is `array`. An empty value reaches the handler unchecked.
    - The host checks `type`, `items`, `anyOf`, `enum`, `pattern`, the lengths of a text and the bounds of a number. The
      handler must check other keywords.
    - An error shows a schema's `description` in place of its `pattern`.
    """
    admin: bool = False
    """True if the route is only for administrators.

    The host calls `ctx.require_admin` before such an operation. That covers the decorated handlers of a `Router`, and
    the `operations` of any mount, also of `mount_app`. The check of a `GET` also covers `HEAD`. If a mount lists a
    handler's operation with `admin=False`, the route is public.
    """
    example: Mapping[str, Any] | None = None
    """A JSON body that works, which the API page offers to the reader. Since plugin API 1.4."""
    admin_or: str = ""
    """Who may call the route besides administrators, such as "a team's members". It checks nothing, so the handler must
    check its callers itself. Since plugin API 1.6.
    """
    form: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    """A schema for each field of a `Form`, such as `{"note": {"type": "string"}}`. A file has `"format": "binary"`.
    Since plugin API 1.7.
    """
    raw_body: bool = False
    """True declares a body that the handler reads without a model, such as a file. An `example` without `request` does
    the same. Since plugin API 1.7.
    """
    own_inputs: bool = False
    """True leaves all checks of inputs to the handler. A webhook needs this, because its sender may add fields. Since
    plugin API 1.7.
    """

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
    """How often one client may do something, such as send a request that changes something."""

    per_s: float
    """How many times per second, on average."""
    burst: int
    """How many times at once."""

    def __post_init__(self) -> None:
        assert self.per_s > 0, f"a rate limit must be above zero, is {self.per_s} a second"
        assert self.burst >= 1, f"a rate limit must let one request pass, its burst is {self.burst}"


@dataclass(frozen=True, slots=True)
class Mount:
    """Serves an ASGI 3 app under a path prefix. A `Router` is such an app. For a framework's app, use `mount_app`.

    A request goes to the mount with the longest matching prefix, and two plugins may not use the same prefix. If your
    mount lies below another plugin's mount and may hide that plugin's routes, `quartet plugins check` fails for both.

    The app sees the whole path, including the prefix, and an empty `root_path`. No request sees the context variables
    of another request.

    The host adds security headers and `x-request-id` to every answer. If the app raises an exception, the host logs it
    under the request id (`scope["quartet.request_id"]`), and answers 500 with that id. A browser that navigates to an
    error gets a page instead of JSON.
    """

    path: str
    """The prefix, such as `/api/weather`, without a slash at its end."""
    app: ASGIApp
    """The ASGI app."""
    operations: tuple[Operation, ...] = ()
    """Its operations, for `/openapi.json` and `quartet routes`. `operations_of` collects them."""
    content_types: tuple[str, ...] = ("application/json",)
    """The content types that it accepts on requests that change state. Any other type gets 415, except a form on a
    route whose `Operation` has a `form`. An empty tuple accepts all types.
    """
    body_bytes_max: int | None = None
    """The largest request body, if it should be smaller than the host's limit."""
    request_timeout_s: float | None = None
    """How long the app may take until the first byte of its answer. It replaces the host's limit."""
    cross_origin: bool = False
    """True accepts requests from the web pages of other sites. Use it for APIs whose callers carry credentials in a
    header.
    """
    websocket: WebSocketPolicy = field(default_factory=WebSocketPolicy)
    """A `WebSocketPolicy`, which says how its WebSockets treat slow clients."""
    rate_limit: Literal["site", "none"] | RateLimit = "site"
    """How often a client may change something here, or open a WebSocket.

    Administrators are exempt from [rate limits](docs/operating/configuration.md#rate-limits).

    - "site" uses the shared limit of `[server.rate_limit]`.
    - A `RateLimit` applies to this mount only. Give an expensive route its own mount and a low limit.
    - "none" is for an app that has its own limits, for example per key.
    """
    lifespan: bool = False
    """True runs the app's ASGI lifespan with the plugin. `mount_app` sets it."""
    workers: Literal["one", "every"] = "every"
    """"one" sends all its requests to the leader of the workers, for state in memory such as a running job. While there
    is no leader, each worker answers itself.
    """
    detached: bool = False
    """True runs each request in a task that goes on after the answer and after the client has left. `mount_app` sets
    it. Since plugin API 1.5.
    """
    own_cors: bool = False
    """True leaves preflights and HTTP requests from other sites' pages to the app, without the host's check. Since
    plugin API 1.5.
    """
    gives_way: bool = False
    """True makes the host skip this mount if another plugin has this path, or one above or below it. Since plugin API
    1.5.
    """
    own_sign_in: bool = False
    """On a path that requires a sign-in, True also passes on the requests of callers who have not signed in. The app
    must check their API keys or signatures itself. `is_stranger` recognises such a request. Since plugin API 1.6.
    """


PageContext = Callable[[Mapping[str, str]], Awaitable[Mapping[str, Any]]]


@dataclass(frozen=True, slots=True)
class Page:
    """A web page of the site: a Jinja template that extends `layout.html`.

    `layout.html` has the header, the footer and the stylesheets of the site. Its blocks are `title`, `description`,
    `head` (for your own stylesheets and scripts), `header`, `main`, `scripts` and `provenance` (the footer's note on
    where numbers come from). The page has the colour of the plugin's card, and may use [the site's classes and
    components](docs/plugins/browser.md). This is a template for
    `Page("/weather", "Weather", Path(__file__).parent / "page")`:

    ```html
    {% extends "layout.html" %}
    {% block head %}<script type="module" src="/weather/weather.js"></script>{% endblock %}
    {% block main %}
    <div class="page section stack">
      <h1>Weather</h1>
      <p class="lead">{{ greeting }}</p>
    </div>
    {% endblock %}
    ```

    The template sees what `context` returns, and also `site` (name, version, pages, plugins) and `page` (path, title).
    With `Accept: application/json`, the page answers with its context. The Content-Security-Policy forbids inline
    scripts and styles.
    """

    path: str
    """The page's path. It may hold parameters, as in `/weather/{station}`."""
    title: str
    """The title for the browser's tab and the navigation."""
    folder: Path
    """The folder of the template. The host also serves the folder's other files, such as scripts.

    For the page `/weather/{station}`, those files are served below `/weather/`, which is the part of the path before
    the first parameter. A file takes precedence over a parameter: `/weather/weather.js` is the script, and
    `/weather/oslo` is the page.

    **Keep private files out of the folder, because anybody can download them.** The host refuses a folder that contains
    the configuration, a secret's file, a TLS key or the data folder.
    """
    template: str = "index.html"
    """The template's file in `folder`."""
    context: PageContext | None = None
    """An async function that the host awaits at each request. It gets the path's parameters, such as
    `{"station": "oslo"}`, and returns a mapping of the names that the template sees. It may raise `HttpProblem`.
    """
    nav: bool = False
    """Whether the page appears in the site's navigation."""
    request_context: "Callable[[Request], Awaitable[Mapping[str, Any]]] | None" = None
    """An alternative to `context` that gets the whole `Request`. Use it if the page depends on who asks."""
    problem_template: str = "problem.html"
    """Your own error page. It sees `problem` (RFC 9457), `site`, `page` and what `problem_context` returns."""
    problem_paths: tuple[str, ...] = ()
    """The paths at and below which a browser gets `problem_template` instead of the site's error page. Since plugin API
    1.3.
    """
    problem_context: "Callable[[Request], Awaitable[Mapping[str, Any]]] | None" = None
    """An async function of the `Request`. The host also awaits it while the plugin is down. If it raises or takes over
    2 s, the site's error page is shown.
    """
    is_shared: bool = False
    """True caches the rendered page, for a page that many people open at once. Since plugin API 1.3.

    The context function still runs at each request. As long as it returns the same mapping object, the host sends the
    same rendered page, compressed once and with an ETag. So return a new mapping after each change, and a separate
    mapping for each language.

    Such a template cannot use `site`, sees only `origin` of `page`, and must show no secret. The host renders the page
    separately for a signed-in person.
    """
    admin: bool = False
    """True shows the page, and its entry in the navigation, only to administrators. Since plugin API 1.9.

    Others get 401, and a browser offers them to sign in. The host checks before it calls `context`. The other files of
    `folder` stay public, and the routes that the page calls need their own `admin=True`.
    """

    def __post_init__(self) -> None:
        if self.admin and self.is_shared:
            raise ValueError(f"page {self.path}: a shared page must show no secret, so it cannot have admin=True")


@dataclass(frozen=True, slots=True)
class Task:
    """A background task in the plugin's own nursery."""

    name: str
    """The task's name in the log and at `/-/plugins`."""
    run: Callable[..., Awaitable[None]]
    """An async function. If it has a parameter `task_status`, the plugin is ready only after the function has called
    `task_status.started()`.
    """
    restart: RestartPolicy = "permanent"
    """What happens when the task ends.

    - A "permanent" task makes the plugin fail if it returns or raises.
    - A "transient" task may return, and makes the plugin fail if it raises.
    - If a "temporary" task raises, the host logs the error and marks the plugin as degraded.
    """
    start_timeout_s: float = 30.0
    """How long the task may take to be ready."""
    stop_timeout_s: float = 0.0
    """How long the task may go on after `ctx.draining` is set, before the host cancels it.

    When the host stops, it first gives open connections their grace period. About 20 s later it ends the process, even
    if a task with a longer `stop_timeout_s` is still running.
    """
    singleton: bool = False
    """True runs the task in [only one of all hosts and workers](docs/plugins/extending.md#singleton-tasks) that share
    the database. Since plugin API 1.5.

    The plugin does not wait for such a task at its start, so `task_status.started()` has no effect.

    The process that runs the task holds a *lease*: a row in the table `quartet_tasks.leases` that is valid for 15 s.
    Every 2 s, the holder renews the lease, and the other processes try to take it. If renewals fail, the holder cancels
    the task 10 s after it sent the last successful renewal. **So the task is cancelled at least 5 s before another
    process can start it.**

    - If the plugin stops or fails, another process starts the task within 2 s after the task has cleaned up.
    - If the task returns or raises, its `restart` policy applies, and another process starts it within 2 s. So a task
      that returns runs once in each process, one after the other.
    - If the process is killed, freezes or loses its connection to Postgres, another process starts the task within 17
      s. A restarted host waits just as long.
    - While Postgres is down, the task runs nowhere.

    Two runs can still overlap in these cases:

    - A frozen process wakes up, and its task runs until the next `await`. A request that the task sent earlier can also
      arrive late.
    - A thread or a shielded block continues for more than 5 s after the cancellation.
    - Postgres loses the lease in a failover to an asynchronous standby, the database's clock jumps, or the machine was
      suspended. The old holder stops the task at its next renewal.

    Each singleton task takes one database connection per process, in addition to the plugin's pool. It also works
    behind a transaction pooler such as PgBouncer. If the host's database role may not create schemas, create the schema
    `quartet_tasks` for that role yourself.
    """


@dataclass(frozen=True, slots=True)
class Metric:
    """Declares one Prometheus metric, which the plugin uses as `ctx.metrics["name"]`.

    A histogram's `observe` is too slow for ten thousand events per second. With a "counted_histogram", the plugin
    counts the buckets itself, and publishes them periodically with `show(counts, total, **labels)`. `counts` has one
    number per bucket, and one for larger values. `total` is the sum of all values.
    """

    kind: Literal["counter", "gauge", "histogram", "counted_histogram"]
    """The kind of metric."""
    name: str
    """The metric's name. `/metrics` exports it as `NAME_OF_PLUGIN_name` while the plugin runs."""
    help: str
    """The metric's description."""
    labels: tuple[str, ...] = ()
    """The names of the labels. Each label must have a limited set of values."""
    buckets: tuple[float, ...] = ()
    """The upper bounds of a histogram's buckets."""


@dataclass(frozen=True, slots=True)
class HealthCheck:
    """A check that the host runs regularly while the plugin runs."""

    name: str
    """The name under which administrators and the log see the check's error."""
    check: Callable[[], Awaitable[None]]
    """An async function. If it raises an exception, the check fails."""
    interval_s: float = 10.0
    """How often the host runs the check."""
    timeout_s: float = 5.0
    """How long the check may take."""
    required: bool = False
    """Whether the plugin is ready only while the check passes. Any other failing check marks the plugin as degraded.

    While a required check fails, `/readyz?plugin=NAME` answers 503. So does `/readyz`, if the operator has marked the
    plugin as required. The plugin's start waits for the first result of each required check.
    """


@dataclass(frozen=True, slots=True)
class Command:
    """A subcommand `quartet NAME-OF-PLUGIN name …`.

    This example adds the command `quartet tide greet --name Ada` to a plugin named `tide`:

    ```python
    def greet_arguments(parser):
        parser.add_argument("--name", default="world")


    async def greet(ctx, arguments):
        print(f"Hello, {arguments.name}")
        return 0


    @hookimpl
    def quartet_commands():
        return [Command("greet", "Greet somebody.", greet, greet_arguments)]
    ```
    """

    name: str
    """The subcommand's name."""
    help: str
    """Its line in `--help`."""
    run: "Callable[[PluginContext, Namespace], Awaitable[int]]"
    """An async function that does the work, and returns an exit code from 0 to 255. It gets the plugin's context and
    the parsed arguments. The plugin's tasks and routes do not run.
    """
    arguments: Callable[[ArgumentParser], None] | None = None
    """A function that adds the options to a parser. The host adds `--config`, `--set` and `--safe-mode` itself. Of a
    repeated option, the last value counts, unless you declare it with `action="append"`.
    """
    services: frozenset[Service] | None = None
    """Which of the plugin's services the command uses. None means all. Quartet does not start an embedded Postgres or
    Redis that the command does not use.
    """
