"""Real LiteLLM judges the import: both get the same file, keys, providers and requests.

A case with `told` must differ, and the import must print these words.
"""

import json
import os
import subprocess
import sys
import threading
import time
from contextlib import ExitStack, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from unittest import mock

import httpx
import openai
import psycopg
import pytest
import yaml

from host.testing import started_host
from host.testing_servers import fresh_database
from plugins.gateway.litellm.conversion import converted
from plugins.gateway.litellm.database import TABLES
from plugins.gateway.litellm.fates import UNKNOWN, Fate, rule_of
from tests.admin import TOKEN
from tests.plugins.gateway.clients import real_litellm
from tests.plugins.gateway.clients.installed import NOT_INSTALLED
from tests.plugins.gateway.clients.kit import isolated
from tests.plugins.gateway.kit import events_of
from tests.plugins.gateway.litellm.kit import BEDROCK_CLAUDE, THINKING, answer_to

pytestmark = [pytest.mark.timeout(600), pytest.mark.skipif(not real_litellm.INSTALLED.exists(), reason=NOT_INSTALLED)]
MASTER = "sk-master-of-the-comparison-0123456789"
VARIABLES = {"MASTER": MASTER, "PROVIDER_KEY": "sk-of-the-stand-in"}
TIMEOUT_S = 4


class StandIn(BaseHTTPRequestHandler):
    """Simulates OpenAI. A model's name says how it behaves. Each answer has one token, for one dollar."""

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        model = body["model"]
        self.server.asked.append((model, *sorted(body.keys() - {"model", "messages", "stream", "stream_options"})))
        kind = model.partition("-")[0]
        time.sleep(TIMEOUT_S * {"slow": 0.65, "hung": 3}.get(kind, 0))
        with suppress(ConnectionError):
            self.send_response(int(kind) if kind.isdigit() else 200)
            is_stream = body.get("stream") and not kind.isdigit()
            self.send_header("content-type", "text/event-stream" if is_stream else "application/json")
            self.end_headers()
            head, said = (
                {"id": "c", "created": 1, "model": model, "service_tier": "auto"},
                {"role": "assistant", "content": model},
            )
            if not is_stream:
                usage = {"prompt_tokens": 1, "completion_tokens": 1, "total_tokens": 2}
                whole = head | {"choices": [{"index": 0, "message": said, "finish_reason": "stop"}], "usage": usage}
                self.wfile.write(json.dumps({"error": {"message": "no"}} if kind.isdigit() else whole).encode())
                return
            for delta in (*[said] * 5, {}):
                choice = {"index": 0, "delta": delta, "finish_reason": None if delta else "stop"}
                self.wfile.write(f"data: {json.dumps(head | {'choices': [choice]})}\n\n".encode())
                time.sleep(TIMEOUT_S * {"steady": 0.25, "stalls": 3}.get(kind, 0))
            self.wfile.write(b"data: [DONE]\n\n")

    def log_message(self, *arguments):
        pass


def deployment(name, info=None, **more):
    given = {"model": f"openai/{name}", "api_base": "STAND_IN", "api_key": "os.environ/PROVIDER_KEY"}
    prices = {} if name in ("unpriced", "groq/*") else {"input_cost_per_token": 0, "output_cost_per_token": 1}
    return {"model_name": name, "litellm_params": given | prices | more, "model_info": info or {}}


@contextmanager
def both(folder, config, postgres_server_url, *, has_database=False, handler=StandIn):
    with ExitStack() as stack:
        server = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), handler))
        server.asked = []
        threading.Thread(target=server.serve_forever).start()
        stack.callback(server.shutdown)
        file, own = folder / "litellm.yaml", folder / "gateway.toml"
        config = config | {"general_settings": {"master_key": "os.environ/MASTER", "proxy_batch_write_at": 1}}
        file.write_text(yaml.safe_dump(config).replace("STAND_IN", f"http://127.0.0.1:{server.server_port}/v1"))
        ours, theirs = (stack.enter_context(fresh_database(postgres_server_url)) for _ in range(2))
        if has_database:
            real_litellm.migrate(theirs)
        url = stack.enter_context(real_litellm.running(file, VARIABLES, theirs if has_database else ""))
        site = f'[server]\nport = 0\n[data]\ndir = "{folder}/data"\n[postgres]\nurl = {{ env = "OURS" }}\n'
        own.write_text(converted(file) + site)
        environment = stack.enter_context(isolated(folder)) | VARIABLES | {"OURS": ours, "DATABASE_URL": theirs}
        with mock.patch.dict(os.environ, environment, clear=True):
            (folder / "admin-token").write_text(TOKEN)
            token = f'admin.token={{ file = "{folder / "admin-token"}" }}'
            sets = ("plugins.gateway.demo=false", "plugins.gateway.clocks.keepalive=0", token)
            host = stack.enter_context(started_host(own, sets=sets))

        def import_keys(*words, status=0):
            command = [sys.executable, "-m", "quartet", "gateway", "import-litellm-keys", file, "--config", own, *words]
            done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
            assert done.returncode == status, done.stderr
            printed = done.stdout + done.stderr
            # The list makes the host load its keys at once.
            return printed, httpx.get(f"{host.url}/api/gateway/keys", headers={"x-admin-token": TOKEN}).json()["keys"]

        http = stack.enter_context(httpx.Client(timeout=90, headers={"authorization": f"Bearer {MASTER}"}))
        yield SimpleNamespace(
            urls=(url, host.url), http=http, asked=server.asked, printed=own.read_text(), import_keys=import_keys
        )


def outcome(pair, url, text, model, key=MASTER, header="authorization", **members):
    """The status, the text, and what the providers were asked."""
    pair.asked.clear()
    body = {"model": model, "messages": [{"role": "user", "content": text}], **members}
    sent, lines, said = {"json": body, "headers": {header: f"Bearer {key}"}}, [], ""
    # After an error in a stream, the gateway also breaks the connection.
    with pair.http.stream("POST", f"{url}/chat/completions", **sent) as answer, suppress(httpx.RemoteProtocolError):
        lines.extend(answer.iter_text())
    if answer.is_success and members.get("stream"):
        for event in (each for each in events_of("".join(lines)) if each != "[DONE]"):
            said += "!" if "error" in event else "".join(one["delta"].get("content") or "" for one in event["choices"])
    elif answer.is_success:
        said = json.loads("".join(lines))["choices"][0]["message"]["content"]
    return answer.status_code, said, list(pair.asked)


def compare(pair, text, requests, told):
    theirs, ours = ([outcome(pair, url, text, **each) for each in requests] for url in pair.urls)
    if not told:
        assert ours == theirs
        return
    assert told in pair.printed
    assert ours != theirs
    for mine, other in zip(ours, theirs, strict=True):
        # Whatever differs, no more is let in, and no provider is asked more.
        assert mine[0] != 200 or mine[:2] == other[:2]
        assert all(mine[2].count(each) <= other[2].count(each) for each in mine[2])


def case(model, told="", times=1, **members):
    return pytest.param([{"model": model, **members}] * times, told, id=f"{model} {members}")


WITH_FALLBACK = ("slow", "hung", "hung-stream", "500", "429", "400", "401", "404", "500-own")
TUNED = {
    "model_list": [
        *map(deployment, (*WITH_FALLBACK, "good", "spare", "steady", "stalls", "hung-alone", "500-chain")),
        *map(deployment, ("400-twice", "400-alone")),
        deployment("slow-own", timeout=1),
        deployment("slow-stream", stream_timeout=1),
        deployment("preset", temperature=0.3, max_tokens=9),
        deployment("groq/*", model="groq/*"),
        deployment("ordered", model="openai/second", order=2),
        deployment("ordered", model="openai/500-first", order=1),
    ],
    "router_settings": {
        "timeout": TIMEOUT_S,
        "num_retries": 0,
        "fallbacks": [
            *({name: ["spare"]} for name in (*WITH_FALLBACK, "slow-own", "slow-stream")),
            {"500-chain": ["500"]},
            {"backed-alias": ["alias"]},
            {"400-twice": ["400-alone"]},
            {"400-twice": ["good"]},
        ],
        "model_group_alias": {"alias": "good", "bare-alias": "400", "backed-alias": "400"},
    },
    "litellm_settings": {
        "cache": True,
        "cache_params": {"type": "local"},
        "model_alias_map": {"mapped": "400"},
        "fallbacks": [{"400-alone": ["good"]}],
    },
}


@pytest.fixture(scope="module")
def tuned(tmp_path_factory, postgres_server_url):
    with both(tmp_path_factory.mktemp("tuned"), TUNED, postgres_server_url) as pair:
        yield pair


@pytest.mark.parametrize(
    ("requests", "told"),
    [
        *map(case, ("good", "alias", "preset", "groq/any", "ordered", "500", "429", "400", "401", "404", "500-chain")),
        *map(case, ("bare-alias", "backed-alias", "mapped", "400-twice", "400-alone")),
        *map(case, ("slow", "hung", "slow-own", "slow-stream")),
        *(case(name, stream=True) for name in ("steady", "stalls", "hung-stream", "slow-stream")),
        *(case(name, "404 for an unknown name") for name in ("gpt-4o", "server/other", "openai/other")),
        case("openai/good", "must ask for a model_name"),
        case("hung-alone", "504 for 408"),
        case("good", times=2, temperature=1),
        case("good", times=2, stream=True),
        *(case("good", times=2, cache={word: True}) for word in ("no-cache", "no-store")),
        case("good", times=2, cache={"s-maxage": 600, "ttl": 600}),
        case("good", times=2, caching=False),
        case("good", metadata={"tags": ["a"], "trace_id": "t"}, tags=["b"], litellm_session_id="s"),
        case("good", num_retries=1, timeout=30, drop_params=True, guardrails=[], **{"no-log": True}),
        case("good", top_k=3),
        case("good", extra_body={"top_k": 3}),
        case("good", extra_headers={"x-a": "b"}),
        case("500-own", fallbacks=["preset"]),
        case("500-own", fallbacks=[{"model": "good"}]),
        case("500-own", disable_fallbacks=True),
        case("500-own", "A request's own retries", num_retries=1),
        case("good", "mock_response", mock_response="made up"),
    ],
)
def test_with_timeouts_fallbacks_and_a_cache(tuned, request, requests, told):
    compare(tuned, request.node.name, requests, told)


def test_health_addresses(tuned):
    for name in ("liveliness", "liveness", "readiness"):
        theirs, ours = (httpx.get(f"{url}/health/{name}").raise_for_status().json() for url in tuned.urls)
        assert ours == theirs or ours == {"status": theirs["status"]}


PLAIN = {
    "model_list": [
        *map(deployment, ("good", "spare", "unpriced", "big[1m]", "big1", "500-backed", "400-backed")),
        *map(deployment, ("500", "503", "429", "400", "401", "gpt-4o")),
        deployment("small", {"access_groups": ["cheap"]}),
    ],
    "router_settings": {
        "fallbacks": [{"500-backed": ["spare"]}, {"400-backed": ["spare"]}, {"good": ["unpriced"]}],
        "model_group_alias": {"alias": "good"},
    },
}
OWNERS = [
    ("budget", {"budget_id": "tier", "rpm_limit": 1}),
    ("team", {"team_id": "cheap", "team_alias": "R&D team", "models": ["small"]}),
    ("team", {"team_id": "poor", "max_budget": 1, "budget_duration": "30d"}),
    ("team", {"team_id": "blocked", "blocked": True}),
    ("team", {"team_id": "members", "team_member_budget": 100}),
    ("user", {"user_id": "ann", "models": ["good"], "teams": ["cheap", "members"], "auto_create_key": False}),
    ("user", {"user_id": "bob", "models": ["no-default-models", "good"], "auto_create_key": False}),
    ("user", {"user_id": "viewer", "user_role": "internal_user_viewer", "auto_create_key": False}),
    ("user", {"user_id": "auditor", "user_role": "proxy_admin_viewer", "auto_create_key": False}),
    ("user", {"user_id": "eve", "max_budget": 1, "auto_create_key": False}),
]
KEYS = {
    "free": {},
    "listed": {"models": ["good", "big[1m]", "400-backed"]},
    "with-fallback": {"models": ["400-backed", "spare"]},
    "grouped": {"models": ["cheap"]},
    "of-provider": {"models": ["openai/*"]},
    "wildcard": {"models": ["g*"]},
    "everything": {"models": ["all-proxy-models"], "key_type": "llm_api"},
    "of-team": {"team_id": "cheap", "models": ["all-team-models"]},
    "of-user": {"user_id": "ann"},
    "of-both": {"user_id": "ann", "team_id": "cheap"},
    "of-viewer": {"user_id": "viewer"},
    "of-auditor": {"user_id": "auditor"},
    "of-closed-user": {"user_id": "bob"},
    "of-blocked-team": {"team_id": "blocked"},
    "blocked": {"blocked": True},
    "expired": {"duration": "1s"},
    "expiring": {"duration": "3d"},
    "rich": {"max_budget": 10**9},
}
LIMITED_KEYS = {
    "weekly": {"max_budget": 2, "budget_duration": "7d"},
    "of-poor-team": {"team_id": "poor"},
    "of-poor-user": {"user_id": "eve"},
    "no-money": {"max_budget": 0},
    "no-rate": {"rpm_limit": 0},
    "rate": {"rpm_limit": 2},
    "tier": {"budget_id": "tier"},
    "reader": {"key_type": "read_only"},
}


def manage(pair, path, **body):
    answer = pair.http.post(f"{pair.urls[0]}/{path}", json=body)
    assert answer.is_success, answer.text
    return answer.json()


def key_of(name):
    return f"sk-of-the-comparison-{name}"


def spend_a_dollar(pair, key):
    """Returns what LiteLLM's database then has of the key."""
    assert outcome(pair, pair.urls[0], "hello", "good", key)[0] == 200
    while not (info := pair.http.get(f"{pair.urls[0]}/key/info", params={"key": key}).json()["info"])["spend"]:
        time.sleep(0.5)
    return info


@pytest.fixture(scope="module")
def plain(tmp_path_factory, postgres_server_url):
    with both(tmp_path_factory.mktemp("plain"), PLAIN, postgres_server_url, has_database=True) as pair:
        for kind, body in OWNERS:
            manage(pair, f"{kind}/new", **body)
        for name, body in (KEYS | LIMITED_KEYS).items():
            manage(pair, "key/generate", key=key_of(name), key_alias=name, **body)
        for name in ("of-poor-team", "of-poor-user", "weekly"):
            spend_a_dollar(pair, key_of(name))
        pair.printed += pair.import_keys("--apply")[0]
        yield pair


@pytest.mark.parametrize(
    ("requests", "told"),
    [
        *map(case, ("500", "429", "400")),
        case("503", "paused even if it is the only one", times=4),
        case("gpt-4o", user="ann"),
        case("401", "502 for a provider's 401"),
        case("500-backed", "asks the fallbacks before it retries"),
        case("good", times=2, temperature=0),
        case("good", key=key_of("unknown")),
        case("good", key=key_of("grouped"), header="x-litellm-api-key"),
        case("400-backed", key=key_of("listed"), fallbacks=["small"]),
        case("unpriced", "only the models that have a price", key=key_of("rich")),
        case("good", "429 at a budget", times=2, key=key_of("weekly")),
        *(case("good", "429 at a budget", key=key_of(name)) for name in ("of-poor-team", "of-poor-user", "no-money")),
        *(case("good", times=3, key=key_of(name)) for name in ("rate", "tier")),
        case("good", "'no-rate': LiteLLM blocks it", key=key_of("no-rate")),
        case("good", "'reader': its type may call no model", key=key_of("reader")),
    ],
)
def test_with_defaults_and_limits(plain, request, requests, told):
    compare(plain, request.node.name, requests, told)


@pytest.mark.parametrize("name", KEYS)
def test_a_key_reaches_the_same_models(plain, name):
    models = ("good", "alias", "small", "big[1m]", "big1", "400-backed", "gpt-4o")
    compare(plain, name, [{"model": model, "key": key_of(name)} for model in models], "")


def test_the_same_models_are_listed(plain):
    theirs, ours = ({each["id"] for each in plain.http.get(f"{url}/models").json()["data"]} for url in plain.urls)
    assert ours == theirs


def test_an_openai_client_keeps_its_key(plain):
    def answer_at(url):
        with openai.OpenAI(base_url=url, api_key=key) as client:
            return client.chat.completions.create(model="good", messages=[{"role": "user", "content": "hi"}])

    key = manage(plain, "key/generate", key_alias="moving", max_budget=50, budget_duration="7d")["key"]
    info = spend_a_dollar(plain, key)
    assert "create moving" in plain.import_keys()[0]
    with pytest.raises(openai.AuthenticationError):
        answer_at(plain.urls[1])
    assert plain.import_keys("--apply")[1] == plain.import_keys("--apply")[1]
    assert [answer_at(url).choices[0].message.content for url in plain.urls] == ["good", "good"]
    balance = httpx.get(f"{plain.urls[1]}/balance", headers={"x-api-key": key}).json()["key"]
    assert balance["spent_usd"] == info["spend"] + 1
    assert info["budget_reset_at"].startswith(time.strftime("%FT%T", time.gmtime(balance["resets_at"])))
    manage(plain, "key/block", key=key)
    assert "revoke moving" in plain.import_keys("--apply")[0]
    with pytest.raises(openai.AuthenticationError):
        answer_at(plain.urls[1])


@pytest.mark.parametrize(
    ("lost", "body"),
    [
        ("member.max_budget", {"user_id": "ann", "team_id": "members", "max_budget": 0.001, "budget_duration": "1d"}),
        ("key.model_rpm_limit", {"model_rpm_limit": {"good": 100}}),
        ("key.permissions", {"permissions": {"pii": True}}),
    ],
)
def test_a_restriction_stops_the_import_until_it_is_named(plain, lost, body):
    key = manage(plain, "key/generate", key_alias=lost, **body)["key"]
    try:
        assert f"--without {lost}" in plain.import_keys("--apply", status=1)[0]
        assert outcome(plain, plain.urls[1], "hello", "good", key)[0] == 401
        plain.import_keys("--apply", "--without", lost)
        assert outcome(plain, plain.urls[1], "hello", "good", key)[0] == 200
    finally:
        manage(plain, "key/block", key=key)


def test_end_users_and_members_keep_their_budgets_and_spend(plain):
    def statuses(key, **members):
        return [outcome(plain, url, "hello", "good", key, **members)[0] == 200 for url in plain.urls]

    manage(plain, "budget/new", budget_id="trial", max_budget=0.5, budget_duration="7d")
    manage(plain, "customer/new", user_id="rich", max_budget=50)
    manage(plain, "team/new", team_id="thrifty", team_member_budget=0.5)
    manage(plain, "team/member_add", team_id="thrifty", member={"user_id": "ann", "role": "user"})
    app = manage(plain, "key/generate", key_alias="shop", end_user_budget_id="trial")["key"]
    own = manage(plain, "key/generate", key_alias="of-ann", team_id="thrifty", user_id="ann")["key"]
    spend_a_dollar(plain, own)
    for customer in ("poor", "rich"):
        assert outcome(plain, plain.urls[0], "hello", "good", app, user=customer)[0] == 200
        while not plain.http.get(f"{plain.urls[0]}/customer/info?end_user_id={customer}").json().get("spend"):
            time.sleep(0.5)
    plain.import_keys("--apply")
    assert statuses(own) == statuses(app, user="poor") == [False, False]
    assert statuses(app, user="rich") == statuses(app, user="new") == statuses(app) == statuses(app) == [True, True]


def test_each_setting_has_a_fate(tmp_path):
    settings = real_litellm.settings(tmp_path)
    # LiteLLM declares none of these, so they show that the search of its source still works.
    assert "allowed_ips" in settings["general_settings"]
    assert "guardrails" in settings["file"]
    assert all(settings.values())
    pairs = [(section, name) for section, names in settings.items() for name in names]
    assert [pair for pair in pairs if rule_of(*pair) is UNKNOWN] == []


def test_each_column_has_a_fate(postgres_url):
    real_litellm.migrate(postgres_url)
    query = """SELECT substr(table_name, 9), column_name FROM information_schema.columns
        WHERE starts_with(table_name, 'LiteLLM_')"""
    with psycopg.connect(postgres_url) as connection:
        columns = connection.execute(query).fetchall()
    tables = {table for table, _ in columns}
    assert [table for table in tables if rule_of("table", table) is UNKNOWN] == []
    kinds = {table.name: kind for kind, table in TABLES.items()}
    assert {table for table in tables if rule_of("table", table).fate is Fate.CARRIED} == kinds.keys()
    pairs = [(kinds[table], column) for table, column in columns if table in kinds]
    assert [pair for pair in pairs if rule_of(*pair) is UNKNOWN] == []


class EveryProvider(StandIn):
    """Simulates OpenAI, Anthropic, Gemini and Bedrock, and keeps the whole requests."""

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        self.server.asked.append(body)
        self.send_response(200)
        self.send_header("content-type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(answer_to(self.path, body.get("model"))).encode())


SAMPLING = {"temperature": 0.3, "max_tokens": 900, "seed": 7, "stop": ["END"]}
PRIVATE = {"provider": {"only": ["amazon-bedrock", "deepinfra/fp8"], "zdr": True}}
PARAMETERS = [
    ("openai/gpt-4o", SAMPLING | {"user": "ann", "store": False, "service_tier": "flex", "n": 2}),
    ("openai/gpt-4o", {"response_format": {"type": "json_object"}, "frequency_penalty": 0.5, "top_p": 0.5}),
    ("openai/gpt-5-mini", {"reasoning_effort": "low", "verbosity": "low", "max_completion_tokens": 900}),
    ("openai/gpt-4o", {"additional_drop_params": ["seed"], "seed": 1, "safety_identifier": "ann"}),
    ("openai/gpt-4o", {"additional_drop_params": ["own"], "extra_body": {"own": 1, "other": 2}}),
    ("azure/gpt-4o", SAMPLING | {"api_version": "2024-10-21"}),
    ("hosted_vllm/qwen", SAMPLING | {"top_k": 3, "min_p": 0.1, "repetition_penalty": 1.1}),
    ("hosted_vllm/qwen", {"chat_template_kwargs": {"enable_thinking": False}, "extra_body": {"temperature": 0.1}}),
    ("mistral/mistral-large-latest", SAMPLING),
    ("groq/llama-3.3-70b-versatile", SAMPLING),
    ("deepseek/deepseek-chat", {"thinking": THINKING}),
    ("deepseek/deepseek-chat", {"thinking": {"type": "disabled"}}),
    ("openrouter/maker/model", {"thinking": THINKING, "extra_body": PRIVATE}),
    ("openrouter/maker/model", PRIVATE),
    ("anthropic/claude-sonnet-4-5", SAMPLING | {"top_k": 3, "user": "ann", "extra_body": {"inference_geo": "us"}}),
    ("anthropic/claude-sonnet-4-5", {"thinking": THINKING}),
    ("anthropic/claude-sonnet-4-6", {"thinking": {"type": "adaptive"}, "max_tokens": 900}),
    ("gemini/gemini-2.5-flash", SAMPLING | {"top_k": 3, "presence_penalty": 0.5, "service_tier": "flex"}),
    ("gemini/gemini-2.5-flash", {"thinking": THINKING, "response_format": {"type": "json_object"}}),
    ("gemini/gemini-2.5-flash", {"thinking": {"type": "disabled", "budget_tokens": 0}}),
    ("gemini/gemini-2.5-pro", {"safety_settings": [{"category": "HARM_CATEGORY_HARASSMENT", "threshold": "OFF"}]}),
    ("gemini/gemini-2.5-pro", {"reasoning_effort": "high"}),
    ("anthropic/claude-sonnet-4-5", {"reasoning_effort": "high"}),
    ("anthropic/claude-sonnet-4-5", {"reasoning_effort": "minimal"}),
    (BEDROCK_CLAUDE, {"reasoning_effort": "medium"}),
    (BEDROCK_CLAUDE, {"thinking": THINKING}),
    (BEDROCK_CLAUDE, {"top_k": 3, "max_tokens": 900, "extra_body": {"own": 1}}),
    ("bedrock/amazon.nova-pro-v1:0", SAMPLING | {"guardrailConfig": {"guardrailIdentifier": "g1"}}),
]
COSTS = [
    (model, {"api_base": "STAND_IN/cached"} | costs)
    for model in ("openai/gpt-4o", "openai/unlisted")
    for costs in (
        {},
        {"input_cost_per_token": 1e-3},
        {"output_cost_per_token": 1e-2},
        {"cache_read_input_token_cost": 1e-4},
        {"input_cost_per_token": 1e-3, "output_cost_per_token": 1e-2},
        {"input_cost_per_token": 1e-3, "output_cost_per_token": 1e-2, "cache_read_input_token_cost": 1e-4},
    )
]


def name_of(model, given):
    return f"m{(PARAMETERS + COSTS).index((model, given))}"


@pytest.fixture(scope="module")
def varied(tmp_path_factory, postgres_server_url):
    entries = []
    for model, given in PARAMETERS + COSTS:
        access = {"model": model, "api_base": "STAND_IN", "api_key": "os.environ/PROVIDER_KEY"}
        if model.startswith("bedrock"):
            access["aws_region_name"] = "us-east-2"
        entries.append({"model_name": name_of(model, given), "litellm_params": access | given})
    config = {"model_list": entries, "litellm_settings": {"drop_params": True}}
    with both(tmp_path_factory.mktemp("varied"), config, postgres_server_url, handler=EveryProvider) as pair:
        yield pair


def parameters_sent(pair, url, name, **members):
    """The provider's request without the prompt, and with one spelling for names that have two."""
    status, _, [body] = outcome(pair, url, "hello", name, **members)
    assert status == 200
    for member in ("messages", "contents", "stream", "usage", "additionalModelResponseFieldPaths"):
        body.pop(member, None)
    if "max_completion_tokens" in body:
        body["max_tokens"] = body.pop("max_completion_tokens")
    config = body.get("generationConfig", {})
    return body | {"generationConfig": {name.replace("_", "").lower(): value for name, value in config.items()}}


@pytest.mark.parametrize(("model", "given"), PARAMETERS)
def test_a_provider_gets_the_same_parameters(varied, model, given):
    clients = [{}] if "gpt-5" in model else [{}, {"temperature": 1}]
    if model.startswith("openrouter"):
        clients.append({"provider": {"only": ["other"], "zdr": False}})
    for members in clients:
        theirs, ours = (parameters_sent(varied, url, name_of(model, given), **members) for url in varied.urls)
        assert ours == theirs, members


@pytest.mark.parametrize(("model", "given"), COSTS)
def test_a_request_costs_the_same(varied, model, given):
    body = {"model": name_of(model, given), "messages": [{"role": "user", "content": "hello"}]}
    theirs, ours = (varied.http.post(f"{url}/chat/completions", json=body).raise_for_status() for url in varied.urls)
    expected_usd = float(theirs.headers.get("x-litellm-response-cost", 0))
    assert float(ours.headers.get("x-quartet-cost-usd", 0)) == pytest.approx(expected_usd)
