"""Programs that people point at gateways, and a real model, each in a folder of its own below `.cache/clients`.

    python -m tests.plugins.gateway.clients.installed

installs them (`make test-clients`). They are large, and their dependencies do not go with the project's.
"""

import asyncio
import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Final

from tests.not_run import COULD_NOT_RUN

FOLDER: Final = Path(__file__).parents[4] / ".cache" / "clients"
NODE: Final = FOLDER / "node"
PYTHON: Final = {
    "llm": "llm==0.36",
    "aider": "aider-chat==0.86.2",
    "crewai": "crewai==1.15.44",
    "pydantic-ai": "pydantic-ai-slim==2.86.0",
}
OLDER_PYTHONS: Final = {"aider": "3.12", "crewai": "3.13"}
"""The newest Python of each program that does not support ours."""
NPM: Final = {
    "@openai/codex": "0.177.4",
    "@anthropic-ai/claude-code": "2.1.358",
    "cline": "3.0.76",
    "@continuedev/cli": "1.5.47",
    "ai": "6.0.347",
    "@ai-sdk/openai": "3.0.141",
    "@ai-sdk/anthropic": "3.0.146",
    "@ai-sdk/openai-compatible": "2.0.92",
    "zod": "4.6.7",
    "@modelcontextprotocol/sdk": "1.32.3",
    "@modelcontextprotocol/server-everything": "2026.8.31",
}
LLAMA_CPP: Final = "llama.cpp ==9222 cpu*"
"""The build of conda-forge."""
LLAMA_SERVER: Final = FOLDER / "llama.cpp" / "bin" / "llama-server"
CONVERTER: Final = ("gguf==0.19.0", "huggingface-hub==2.8.0", "httpx2==2.18.4")
"""With httpx2 2.19, the download fails with an OverflowError if `HF_HUB_ETAG_TIMEOUT` is very long."""
MODEL: Final = FOLDER / "smol.gguf"
GO_SDKS: Final = {
    "openai-go": ("openai_go", "github.com/openai/openai-go/v3 v3.111.0"),
    "openai-go-3.42": ("openai_go", "github.com/openai/openai-go/v3 v3.42.0"),
    "go-openai": ("go_openai", "github.com/sashabaranov/go-openai v1.44.0"),
}
"""The source and the module of each program. Each of these SDKs reads comments in another way."""
JAVA_SDK: Final = FOLDER / "openai-java"
NOT_INSTALLED: Final = f"{COULD_NOT_RUN}the gateway's clients and model are not installed: make test-clients-gateway"


def program(name: str) -> Path:
    """Where a command is once it is installed."""
    return FOLDER / name / "bin" / name if name in PYTHON else NODE / "node_modules" / ".bin" / name


def main() -> None:
    """Install all of them, unless that was done with the same versions and sources."""
    sources = sorted(path for path in Path(__file__).parent.glob("*/*") if path.suffix in (".go", ".java", ".xml"))
    wanted = b"".join(path.read_bytes() for path in (Path(__file__), *sources))
    record = FOLDER / "gateway-installed-from"
    if not record.exists() or record.read_bytes() != wanted:
        record.unlink(missing_ok=True)
        _install()
        record.write_bytes(wanted)


def _install() -> None:
    for name, requirement in PYTHON.items():
        _environment(name, requirement)
    NODE.mkdir(parents=True, exist_ok=True)
    (NODE / "package.json").write_text(json.dumps({"private": True, "dependencies": NPM}))
    subprocess.run(["npm", "install", "--no-audit", "--no-fund"], cwd=NODE, check=True)
    _build_on_sdks()
    asyncio.run(_install_llama_cpp())
    if not MODEL.exists():
        subprocess.run([_environment("gguf", *CONVERTER), Path(__file__).with_name("make_gguf.py"), MODEL], check=True)


def _build_on_sdks() -> None:
    """Build the programs in Go and Java. That needs Go, a JDK and Maven."""
    java = Path(__file__).with_name("openai_java")
    for name, (source, module) in GO_SDKS.items():
        with tempfile.TemporaryDirectory() as folder:
            shutil.copy(java.with_name(source) / "main.go", folder)
            Path(folder, "go.mod").write_text(f"module ask\nrequire {module}\n")
            subprocess.run(["go", "build", "-mod=mod", "-o", FOLDER / name], cwd=folder, check=True)
    shutil.rmtree(JAVA_SDK, ignore_errors=True)
    subprocess.run(["mvn", "-q", "dependency:copy-dependencies", f"-DoutputDirectory={JAVA_SDK}"], cwd=java, check=True)
    subprocess.run(["javac", "-cp", f"{JAVA_SDK}/*", "-d", JAVA_SDK, *java.glob("*.java")], check=True)


def _environment(name: str, *requirements: str) -> Path:
    """Install packages into an environment of their own, and return its Python."""
    # The tests import this module for its paths, and need no installer.
    from tests.dependencies import toolchains

    base = toolchains.installed("python", OLDER_PYTHONS[name]) / "python" if name in OLDER_PYTHONS else sys.executable
    subprocess.run([base, "-m", "venv", "--clear", FOLDER / name], check=True)
    python = FOLDER / name / "bin" / "python"
    subprocess.run([python, "-m", "pip", "install", "-q", "--disable-pip-version-check", *requirements], check=True)
    return python


async def _install_llama_cpp() -> None:
    # The tests import this module for its paths, and need no installer.
    import rattler

    from host.services.embedded.download import solve

    with tempfile.TemporaryDirectory(dir=FOLDER, prefix="download-") as cache:
        records = await solve(rattler.Gateway(cache_dir=Path(cache) / "index"), [LLAMA_CPP])
        await rattler.install(records, LLAMA_SERVER.parents[1], cache_dir=Path(cache) / "packages", show_progress=False)


if __name__ == "__main__":
    main()
