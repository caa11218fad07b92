"""Which names of the plugin API are on which page. A name or member that a page shows becomes a promise."""

from dataclasses import dataclass

API = "host.api"


@dataclass(frozen=True)
class Topic:
    """One page. `names` has spaces between the names. The page begins with the hooks of the module `hooks_from`."""

    file: str
    title: str
    introduction: str
    names: str
    module: str = API
    hooks_from: str = ""


FOR_BUILT_IN_PLUGINS = {
    "BlockingClient",
    "Durations",
    "NoAnswer",
    "PlainCommand",
    "PlainContext",
    "backoff_s",
    "knows_tag",
    "lazy_hooks",
    "lazy_names",
    "media_type",
    "outbound_transport",
    "parse_form",
    "read_cookie",
    "refuse_truth_value",
}
"""The names of `host.api` that no page shows. They may change in any release."""

HIDDEN_MEMBERS = {
    "EventStream": "scope",
    "Form": "text_fields file_fields",
    "HostProcess": "process",
    "HttpProblem": "extra",
    "PluginContext": "lent authorize service_of extensions_of",
    "Postgres": "name",
    "Redis": "address name",
    "Reply": "begin http_version reason timer",
    "RequestTemplate": "fill origin",
    "TemplateCache": "get_bucket load_bytecode dump_bytecode",
    "Timer": "deadline expired",
    "TokenBucket": "burst per_s level wait_s",
    "WebSocket": "scope",
}
"""The public members that are not meant for plugins. The pages show all others."""

MADE_BY_QUARTET = {
    *("Extensions", "Form", "Metrics", "PluginContext", "Request", "Source", "Surroundings", "Upload"),
    *("EditConflict", "FieldConflict", "PluginError", "WebSocketClosed", "WebSocketFrame"),
    *("Missed", "Postgres", "PubSubMessage", "Redis", "Reply"),
    *("HostProcess", "RunningHost"),
    *("BoardError", "BoardObject", "Booking", "Event", "Order"),
    *("Charge", "FinishedCall", "ModelError", "ModelRequest"),
}
"""The classes whose objects a plugin only gets. The pages leave out their constructors."""

TOPICS = (
    Topic(
        file="hooks.md",
        title="Hooks and PluginInfo",
        introduction="The host calls a plugin's hooks to learn what the plugin offers. Only `quartet_info` is "
        "required, and a hook may leave out the arguments that it does not need. "
        "[The life of a plugin](lifecycle.md) says when the host calls them.",
        hooks_from="host.hookspecs",
        names="hookimpl hookspec PluginInfo Service API_VERSION",
    ),
    Topic(
        file="context.md",
        title="The context",
        introduction="The context, `ctx`, gives a plugin its settings, its logger, its connections and other plugins.",
        names="PluginContext Extensions",
    ),
    Topic(
        file="settings.md",
        title="Configuration values",
        introduction="These are the types for the fields of a plugin's settings, and the helpers that review settings.",
        names="Duration Size Retention Secret Remark Surroundings Source without_effect nearest_name",
    ),
    Topic(
        file="routes.md",
        title="Mounts and routes",
        introduction="A plugin serves HTTP by returning mounts from the hook `quartet_routes`.",
        names="Mount Operation Router operations_of routes_of mount_app DeclaredInputs",
    ),
    Topic(
        file="requests.md",
        title="Requests and responses",
        introduction="A handler gets a `Request` and returns a `Response`. To answer with an error, it raises "
        "[`HttpProblem`](exceptions.md#httpproblem).",
        names="Request read_flag Response json_response html_response text_response empty_response problem_response "
        "problem_from CachedDocument KeptDocument",
    ),
    Topic(
        file="forms.md",
        title="Forms and uploads",
        introduction="These names read an HTML form, and save it without undoing another person's change.",
        names="Form Upload merge_edit EditConflict FieldConflict",
    ),
    Topic(
        file="streams.md",
        title="Event streams and WebSockets",
        introduction="A handler sends live updates to a browser as server-sent events or over a WebSocket.",
        names="EventStream encode_event WebSocket WebSocketClosed WebSocketFrame WebSocketPolicy",
    ),
    Topic(
        file="pages.md",
        title="Web pages, cards and articles",
        introduction="A plugin can add web pages and articles to the site, and a card to the host's home page.",
        names="Page TemplateCache Card Figure Proof RealUse Article",
    ),
    Topic(
        file="asgi.md",
        title="Plain ASGI",
        introduction="These names are for an ASGI app without a `Router`, and for serving an app from a command.",
        names="ASGIApp Scope Message Receive Send header read_body read_json send_json send_problem serve UnaryCall"
        " refuse_foreign_page",
    ),
    Topic(
        file="people.md",
        title="People and passwords",
        introduction="These names tell a plugin who has signed in, end a person's access, and check passwords.",
        names="Person person_of is_stranger is_jwt sign_in_outage Belongings Holder "
        "PasswordHasher hash_password is_password password_spellings",
    ),
    Topic(
        file="rate-limits.md",
        title="Rate limiters",
        introduction="These limiters keep one client from guessing secrets or from occupying the host.",
        names="RateLimit ClientLimiter client_in GuessLimiter Turns TokenBucket",
    ),
    Topic(
        file="tasks.md",
        title="Background tasks",
        introduction="A plugin works in the background by returning tasks from the hook `quartet_tasks`.",
        names="Task run_polling OutageLog SideJob next_tick AsyncioThread ChildProcess JobLimits OverLimit",
    ),
    Topic(
        file="workers.md",
        title="Other workers",
        introduction="A host can run [several worker processes](../operating/workers.md). A plugin that "
        "[runs in every worker](hooks.md#plugininfoworkers) can send questions to the other workers.",
        names="Siblings",
    ),
    Topic(
        file="metrics.md",
        title="Metrics and health checks",
        introduction="A plugin declares its metrics in the hook `quartet_metrics`, and its checks in `quartet_health`.",
        names="Metric Metrics HealthCheck",
    ),
    Topic(
        file="subcommands.md",
        title="A plugin's commands",
        introduction="A plugin adds commands to `quartet` by returning them from the hook `quartet_commands`.",
        names="Command print_result",
    ),
    Topic(
        file="postgres.md",
        title="The Postgres client",
        introduction="A plugin that declares the service `postgres` gets its own pool of connections.",
        names="Postgres LastingFact",
    ),
    Topic(
        file="redis.md",
        title="The Redis client",
        introduction="A plugin that declares the service `redis` gets its own connection to Redis.",
        names="Redis PubSubMessage Missed RedisRights run_embedded_redis is_redis_installed",
    ),
    Topic(
        file="http-client.md",
        title="The HTTP client",
        introduction="Most plugins call other servers with [`ctx.http`](context.md#plugincontext). "
        "This page is for a client with limits of your own, for proxies, and for thousands of requests per second.",
        names="open_client Clocks clock_of PoolLimits open_outbound_client proxy_of directly "
        "TrioTransport RequestTemplate Timer Reply",
    ),
    Topic(
        file="tls.md",
        title="TLS contexts",
        introduction="A TLS context that you build with these names follows "
        "[the host's rules](../operating/security.md#tls).",
        names="tls_context https_context MutualTls read_authority handshake_failure HandshakeLog",
    ),
    Topic(
        file="files.md",
        title="Reading and saving files",
        introduction="These functions read a file that a person has saved, and make a file survive a power cut.",
        names="read_json_file decode_text sync_file sync_folder",
    ),
    Topic(
        file="exceptions.md",
        title="Exceptions",
        introduction="These are the exceptions that a plugin raises or catches, and helpers that take one apart.",
        names="HostError HttpProblem ServiceError ServiceUnavailable OutcomeUnknown PluginError ClientDisconnected "
        "first_error first_line crash_in",
    ),
    Topic(
        file="test-kit.md",
        title="The test kit",
        introduction="The test kit starts hosts and servers in a plugin's tests. [Testing a plugin](testing.md) shows "
        "how to use it. pytest finds the fixtures without an import.",
        module="host.testing",
        names="running_host RunningHost host_process started_host HostProcess ADMIN_HEADERS "
        "postgres_url redis_url host_url",
    ),
    Topic(
        file="frontrow-classes.md",
        title="FrontRow's classes for plugins",
        introduction="[Extending FrontRow](frontrow.md) shows how to use this hook and these classes. Amounts are in "
        "the currency's smallest unit by ISO 4217, such as cents. Times are Unix seconds.",
        module="plugins.frontrow.extension",
        hooks_from="plugins.frontrow.extension",
        names="FrontRow Event Booking PaymentProvider Order Payment Refund Dispute PaymentRefused AttemptFailed",
    ),
    Topic(
        file="liveboard-classes.md",
        title="Liveboard's classes for plugins",
        introduction="[Liveboard for plugins](liveboard.md) shows how to use these classes.",
        module="plugins.liveboard.extension",
        names="Boards Board BoardObject Kind Fields BoardError",
    ),
    Topic(
        file="gateway-classes.md",
        title="The gateway's classes for plugins",
        introduction="[Extending the gateway](gateway.md) shows how to use these hooks and classes. The metric "
        "`gateway_extension_failures_total` counts the failed and missed calls of all three kinds of extension.",
        module="plugins.gateway.extension",
        hooks_from="plugins.gateway.extension",
        names="Filter ModelRequest Text Refusal Observer FinishedCall Charge CredentialSource Credentials "
        "Models ModelError",
    ),
)
