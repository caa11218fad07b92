"""Models and requests for the tests of Vertex AI."""

from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.targets import Targets

GEMINI = "vertex/gemini-3.5-flash"
CLAUDE = "vertex/claude-sonnet-4-5@20250929"
HELLO = [{"role": "user", "content": "hello"}]
BODIES = {
    "chat/completions": {"messages": HELLO},
    "responses": {"input": "hello"},
    "messages": {"messages": HELLO, "max_tokens": 9000},
}


async def ask(house, api, model, headers=None, **members):
    return await house.http.post(f"/v1/{api}", json=BODIES.get(api, {}) | {"model": model, **members}, headers=headers)


def reload_with(house, **changes):
    """References are read from this process's environment."""
    read = Settings.model_validate(changes)
    changed = house.gateway.settings.model_copy(update={name: getattr(read, name) for name in changes})
    assert house.gateway.reconfigure(changed)


def targets_of(providers, **settings):
    return Targets(Settings.model_validate({"providers": providers, **settings}), ())
