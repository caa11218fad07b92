"""The site's scripts are served without their JSDoc comments, and are the same programs."""

import runpy
import subprocess
from pathlib import Path

from host.http.pages.own_scripts import as_served
from host.http.pages.static import StaticFolder
from tests.host.http.memory import ask
from tests.needs import missing
from tests.released.releases import LAST, code_of

ROOT = Path(__file__).resolve().parents[4]
WEB = ROOT / "web"
ESBUILD = ROOT / "node_modules" / ".bin" / "esbuild"


def scripts_and_styles(folder):
    return sorted([*folder.rglob("*.js"), *folder.rglob("*.css")])


def programs(source, out):
    """Each script and style sheet as esbuild prints it without comments and spaces."""
    scripts = scripts_and_styles(source)
    options = ["--minify-whitespace", "--legal-comments=none", "--tsconfig-raw={}", "--log-level=error"]
    subprocess.run([ESBUILD, *scripts, *options, f"--outbase={source}", f"--outdir={out}"], check=True, timeout=60)
    return {script.relative_to(source): (out / script.relative_to(source)).read_text() for script in scripts}


def test_every_served_script_parses_to_the_same_program_on_the_same_lines(tmp_path):
    if not ESBUILD.exists():
        missing("esbuild is not installed: run npm ci")
    for script in scripts_and_styles(WEB):
        served = tmp_path / "served" / script.relative_to(WEB)
        served.parent.mkdir(parents=True, exist_ok=True)
        served.write_bytes(as_served(str(script), script.read_bytes()))
        assert served.read_bytes().count(b"\n") == script.read_bytes().count(b"\n")
    assert programs(tmp_path / "served", tmp_path / "a") == programs(WEB, tmp_path / "b")


async def test_own_script_loses_its_types_and_a_plugins_script_stays_whole(tmp_path):
    source = (WEB / "assets" / "dom.js").read_bytes()
    assert b"@param" in source
    (tmp_path / "dom.js").write_bytes(source)
    assert b"@param" not in (await ask(StaticFolder(WEB / "assets", "/a"), "GET", "/a/dom.js")).body
    assert (await ask(StaticFolder(tmp_path, "/a"), "GET", "/a/dom.js")).body == source


def test_unchanged_service_worker_has_the_bytes_that_the_last_release_served():
    release, name = code_of(LAST).resolve(), "liveboard/page/service-worker.js"
    as_released = runpy.run_path(release / "host/http/pages/own_scripts.py")["as_served"]
    source = (release / "web" / name).read_bytes()
    assert as_served(str(WEB / name), source) == as_released(str(release / "web" / name), source)
