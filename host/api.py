"""All that a plugin may import from the host. The documented names follow semantic versioning by `API_VERSION`.

The manual's pages of the plugin API are generated from the docstrings of these names, so write those docstrings for a
plugin's author. `tests/manual/generated/plugin_api_parts/topics.py` says which page has a name, and which names only
the built-in plugins may use.

Each name is imported when somebody first asks for it, so that a command loads only what it uses.

A plugin is a module whose functions, marked `@hookimpl`, have the names of `host.hookspecs`: they return descriptors
(what there is), and the host runs what the descriptors hold. A smallest plugin:

    from host.api import Mount, Operation, PluginInfo, Router, hookimpl, json_response, operations_of

    @Operation("GET", "/api/hello", "Say hello")
    async def hello(request):
        return json_response({"hello": "world"})

    @hookimpl
    def quartet_info():
        return PluginInfo(summary="Says hello.")

    @hookimpl
    def quartet_routes():
        return [Mount("/api/hello", Router(hello), operations_of(hello))]
"""

from typing import TYPE_CHECKING

from host.base.lazy import lazy_hooks as lazy_hooks
from host.base.lazy import lazy_names as lazy_names

if TYPE_CHECKING:
    from host.asgi import ClientDisconnected as ClientDisconnected
    from host.asgi import EventStream as EventStream
    from host.asgi import Request as Request
    from host.asgi import Response as Response
    from host.asgi import Router as Router
    from host.asgi import empty_response as empty_response
    from host.asgi import encode_event as encode_event
    from host.asgi import header as header
    from host.asgi import html_response as html_response
    from host.asgi import json_response as json_response
    from host.asgi import problem_from as problem_from
    from host.asgi import problem_response as problem_response
    from host.asgi import read_body as read_body
    from host.asgi import read_json as read_json
    from host.asgi import send_json as send_json
    from host.asgi import send_problem as send_problem
    from host.asgi import text_response as text_response
    from host.asgi.declared_inputs import DeclaredInputs as DeclaredInputs
    from host.asgi.forms import Form as Form
    from host.asgi.forms import Upload as Upload
    from host.asgi.forms import parse_form as parse_form
    from host.asgi.json_file import read_json_file as read_json_file
    from host.asgi.parameters import read_flag as read_flag
    from host.asgi.router import operations_of as operations_of
    from host.asgi.router import routes_of as routes_of
    from host.asgi.websocket import WebSocket as WebSocket
    from host.asgi.websocket import WebSocketClosed as WebSocketClosed
    from host.asgi.websocket import WebSocketFrame as WebSocketFrame
    from host.asgi.whole_app import mount_app as mount_app
    from host.base.belongings import Belongings as Belongings
    from host.base.belongings import Holder as Holder
    from host.base.blocking_client import BlockingClient as BlockingClient
    from host.base.blocking_client import NoAnswer as NoAnswer
    from host.base.cookies import read_cookie as read_cookie
    from host.base.crashes import crash_in as crash_in
    from host.base.crashes import first_error as first_error
    from host.base.crashes import first_line as first_line
    from host.base.durable import sync_file as sync_file
    from host.base.durable import sync_folder as sync_folder
    from host.base.durations import Durations as Durations
    from host.base.edits import EditConflict as EditConflict
    from host.base.edits import FieldConflict as FieldConflict
    from host.base.edits import merge_edit as merge_edit
    from host.base.errors import HostError as HostError
    from host.base.errors import HttpProblem as HttpProblem
    from host.base.errors import OutcomeUnknown as OutcomeUnknown
    from host.base.errors import PluginError as PluginError
    from host.base.errors import ServiceError as ServiceError
    from host.base.errors import ServiceUnavailable as ServiceUnavailable
    from host.base.extensions import Extensions as Extensions
    from host.base.header_values import media_type as media_type
    from host.base.other_workers import Siblings as Siblings
    from host.base.passwords import PasswordHasher as PasswordHasher
    from host.base.passwords import hash_password as hash_password
    from host.base.passwords import is_password as is_password
    from host.base.passwords import password_spellings as password_spellings
    from host.base.person import Person as Person
    from host.base.person import is_jwt as is_jwt
    from host.base.person import is_stranger as is_stranger
    from host.base.person import person_of as person_of
    from host.base.person import sign_in_outage as sign_in_outage
    from host.base.plain_commands import PlainCommand as PlainCommand
    from host.base.plain_commands import PlainContext as PlainContext
    from host.base.plugin_hookspec import hookspec as hookspec
    from host.base.polling import OutageLog as OutageLog
    from host.base.polling import SideJob as SideJob
    from host.base.polling import run_polling as run_polling
    from host.base.remarks import Remark as Remark
    from host.base.remarks import Source as Source
    from host.base.remarks import Surroundings as Surroundings
    from host.base.remarks import nearest_name as nearest_name
    from host.base.remarks import without_effect as without_effect
    from host.base.restart_policy import backoff_s as backoff_s
    from host.base.results import print_result as print_result
    from host.base.secret import Secret as Secret
    from host.base.text_files import decode_text as decode_text
    from host.base.ticks import next_tick as next_tick
    from host.base.tls.contexts import tls_context as tls_context
    from host.base.tls.failures import HandshakeLog as HandshakeLog
    from host.base.tls.failures import handshake_failure as handshake_failure
    from host.base.tls.https import https_context as https_context
    from host.base.tls.renewal import MutualTls as MutualTls
    from host.base.token_bucket import TokenBucket as TokenBucket
    from host.base.truth_values import refuse_truth_value as refuse_truth_value
    from host.base.units import Duration as Duration
    from host.base.units import Retention as Retention
    from host.base.units import Size as Size
    from host.cards import Card as Card
    from host.cards import Figure as Figure
    from host.cards import Proof as Proof
    from host.cards import RealUse as RealUse
    from host.context import Metrics as Metrics
    from host.context import PluginContext as PluginContext
    from host.descriptors import Article as Article
    from host.descriptors import ASGIApp as ASGIApp
    from host.descriptors import Command as Command
    from host.descriptors import HealthCheck as HealthCheck
    from host.descriptors import LastingFact as LastingFact
    from host.descriptors import Message as Message
    from host.descriptors import Metric as Metric
    from host.descriptors import Mount as Mount
    from host.descriptors import Operation as Operation
    from host.descriptors import Page as Page
    from host.descriptors import PluginInfo as PluginInfo
    from host.descriptors import RateLimit as RateLimit
    from host.descriptors import Receive as Receive
    from host.descriptors import RedisRights as RedisRights
    from host.descriptors import Scope as Scope
    from host.descriptors import Send as Send
    from host.descriptors import Service as Service
    from host.descriptors import Task as Task
    from host.descriptors import WebSocketPolicy as WebSocketPolicy
    from host.hookspecs import hookimpl as hookimpl
    from host.http.client.body import Reply as Reply
    from host.http.client.clocks import Clocks as Clocks
    from host.http.client.clocks import Timer as Timer
    from host.http.client.clocks import clock_of as clock_of
    from host.http.client.pool import PoolLimits as PoolLimits
    from host.http.client.proxies import directly as directly
    from host.http.client.proxies import open_outbound_client as open_outbound_client
    from host.http.client.proxies import outbound_transport as outbound_transport
    from host.http.client.proxies import proxy_of as proxy_of
    from host.http.client.request import RequestTemplate as RequestTemplate
    from host.http.client.transport import TrioTransport as TrioTransport
    from host.http.client.transport import open_client as open_client
    from host.http.guards.client_limiter import ClientLimiter as ClientLimiter
    from host.http.guards.client_limiter import client_in as client_in
    from host.http.guards.guess_limiter import GuessLimiter as GuessLimiter
    from host.http.guards.security import refuse_foreign_page as refuse_foreign_page
    from host.http.guards.turns import Turns as Turns
    from host.http.pages.cached_document import CachedDocument as CachedDocument
    from host.http.pages.cached_document import KeptDocument as KeptDocument
    from host.http.pages.cached_document import knows_tag as knows_tag
    from host.http.pages.template_cache import TemplateCache as TemplateCache
    from host.http.server.client_certificates import read_authority as read_authority
    from host.http.server.native.http2_unary import UnaryCall as UnaryCall
    from host.http.server.serve import serve as serve
    from host.services.asyncio_thread import AsyncioThread as AsyncioThread
    from host.services.child_process import ChildProcess as ChildProcess
    from host.services.child_process import JobLimits as JobLimits
    from host.services.child_process import OverLimit as OverLimit
    from host.services.embedded.binaries import is_redis_installed as is_redis_installed
    from host.services.embedded.redis import run_embedded_redis as run_embedded_redis
    from host.services.postgres import Postgres as Postgres
    from host.services.redis import Redis as Redis
    from host.services.redis.pubsub import Missed as Missed
    from host.services.redis.pubsub import PubSubMessage as PubSubMessage

API_VERSION = "1.9"
"""The [version](docs/plugins/compatibility.md#versions) of the plugin API that this host offers."""

# The same names as above. A test compares the two lists.
_MODULES = {
    ".asgi": "ClientDisconnected EventStream Request Response Router empty_response encode_event header html_response "
    "json_response problem_from problem_response read_body read_json send_json send_problem text_response",
    ".asgi.declared_inputs": "DeclaredInputs",
    ".asgi.forms": "Form Upload parse_form",
    ".asgi.json_file": "read_json_file",
    ".asgi.parameters": "read_flag",
    ".asgi.router": "operations_of routes_of",
    ".asgi.websocket": "WebSocket WebSocketClosed WebSocketFrame",
    ".asgi.whole_app": "mount_app",
    ".base.belongings": "Belongings Holder",
    ".base.blocking_client": "BlockingClient NoAnswer",
    ".base.cookies": "read_cookie",
    ".base.crashes": "crash_in first_error first_line",
    ".base.durable": "sync_file sync_folder",
    ".base.durations": "Durations",
    ".base.edits": "EditConflict FieldConflict merge_edit",
    ".base.errors": "HostError HttpProblem OutcomeUnknown PluginError ServiceError ServiceUnavailable",
    ".base.extensions": "Extensions",
    ".base.header_values": "media_type",
    ".base.other_workers": "Siblings",
    ".base.passwords": "PasswordHasher hash_password is_password password_spellings",
    ".base.person": "Person is_jwt is_stranger person_of sign_in_outage",
    ".base.plain_commands": "PlainCommand PlainContext",
    ".base.plugin_hookspec": "hookspec",
    ".base.polling": "OutageLog SideJob run_polling",
    ".base.remarks": "Remark Source Surroundings nearest_name without_effect",
    ".base.restart_policy": "backoff_s",
    ".base.results": "print_result",
    ".base.secret": "Secret",
    ".base.text_files": "decode_text",
    ".base.ticks": "next_tick",
    ".base.tls.contexts": "tls_context",
    ".base.tls.failures": "HandshakeLog handshake_failure",
    ".base.tls.https": "https_context",
    ".base.tls.renewal": "MutualTls",
    ".base.token_bucket": "TokenBucket",
    ".base.truth_values": "refuse_truth_value",
    ".base.units": "Duration Retention Size",
    ".cards": "Card Figure Proof RealUse",
    ".context": "Metrics PluginContext",
    ".descriptors": "ASGIApp Article Command HealthCheck LastingFact Message Metric Mount Operation Page PluginInfo "
    "RateLimit Receive RedisRights Scope Send Service Task WebSocketPolicy",
    ".hookspecs": "hookimpl",
    ".http.client.body": "Reply",
    ".http.client.clocks": "Clocks Timer clock_of",
    ".http.client.pool": "PoolLimits",
    ".http.client.proxies": "directly open_outbound_client outbound_transport proxy_of",
    ".http.client.request": "RequestTemplate",
    ".http.client.transport": "TrioTransport open_client",
    ".http.guards.client_limiter": "ClientLimiter client_in",
    ".http.guards.guess_limiter": "GuessLimiter",
    ".http.guards.security": "refuse_foreign_page",
    ".http.guards.turns": "Turns",
    ".http.pages.cached_document": "CachedDocument KeptDocument knows_tag",
    ".http.pages.template_cache": "TemplateCache",
    ".http.server.client_certificates": "read_authority",
    ".http.server.native.http2_unary": "UnaryCall",
    ".http.server.serve": "serve",
    ".services.asyncio_thread": "AsyncioThread",
    ".services.child_process": "ChildProcess JobLimits OverLimit",
    ".services.embedded.binaries": "is_redis_installed",
    ".services.embedded.redis": "run_embedded_redis",
    ".services.postgres": "Postgres",
    ".services.redis": "Redis",
    ".services.redis.pubsub": "Missed PubSubMessage",
}

if not TYPE_CHECKING:
    __getattr__, __dir__ = lazy_names(globals(), _MODULES)
    __all__ = ["API_VERSION", *" ".join(_MODULES.values()).split()]  # noqa: PLE0604
