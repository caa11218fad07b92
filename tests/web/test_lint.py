"""`npm run lint` checks every new script and leaves the exempt ones alone."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.needs import needed
from tests.web.node_packages import ROOT, installed

TIMEOUT_S = 60
EXEMPT = re.findall(r'^\s*"!(.*)",?$', (ROOT / "biome.jsonc").read_text(), re.MULTILINE)

CLEAN = 'export function greet(name) {\n  return ["Hello", name];\n}\n'
BADLY_FORMATTED = "export function greet( name ){return ['Hello',name]}\n"
FAULTY = "export const isOne = (value) => value == 1;\n"
# Biome only warns of an unused variable.
DOUBTFUL = "const unused = 1;\n\nexport const used = 2;\n"


@pytest.fixture
def project(tmp_path: Path) -> Path:
    """A folder with the project's configuration and packages, and no scripts."""
    needed("npm", "apt-get install npm")
    installed("@biomejs/biome")
    for name in ("biome.jsonc", "package.json", ".gitignore"):
        shutil.copy(ROOT / name, tmp_path)
    (tmp_path / "node_modules").mkdir()
    (tmp_path / "node_modules" / ".bin").symlink_to(ROOT / "node_modules" / ".bin")
    return tmp_path


def write(project: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (project / name).parent.mkdir(parents=True, exist_ok=True)
        (project / name).write_text(text)


def npm_run(project: Path, script: str) -> tuple[int, str]:
    done = subprocess.run(
        ["npm", "run", script],
        cwd=project,
        env=os.environ | {"npm_config_update_notifier": "false"},
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )
    return done.returncode, done.stdout + done.stderr


def test_exempt_list_names_only_files_that_exist() -> None:
    assert EXEMPT
    assert [name for name in EXEMPT if not (ROOT / name).is_file()] == []


def test_exempt_scripts_ignored_folders_and_other_languages_are_left_alone(project: Path) -> None:
    ignored = [f"{folder}/new.js" for folder in (".venv", ".venv-python3.13", "node_modules/x", ".cache", "data")]
    others = {"web/new.css": "a{colr:red}", "web/new.json": '{"a":1,"a":2}', "web/new.html": "<p   >"}
    files = dict.fromkeys([*EXEMPT, *ignored], BADLY_FORMATTED + FAULTY) | others
    write(project, files)
    for script in ("lint", "format"):
        code, output = npm_run(project, script)
        assert code == 0, output
    assert {name: (project / name).read_text() for name in files} == files


def test_new_script_with_a_fault_fails_in_any_folder(project: Path) -> None:
    names = ["new.js", "web/home/new.js", "tests/web/new.test.js", "new/folder/new.mjs", ".ci/new.cjs", "home.js"]
    write(project, dict.fromkeys(names, "debugger;\n"))
    code, output = npm_run(project, "lint")
    assert code != 0
    assert [name for name in names if f"{name}:1:" not in output] == []


def test_new_script_with_a_warning_fails(project: Path) -> None:
    write(project, {"web/new.js": DOUBTFUL})
    code, output = npm_run(project, "lint")
    assert code != 0
    assert "noUnusedVariables" in output


@pytest.mark.slow
def test_badly_formatted_script_fails_until_it_is_formatted(project: Path) -> None:
    write(project, {"web/new.js": BADLY_FORMATTED})
    assert npm_run(project, "lint")[0] != 0
    assert (project / "web/new.js").read_text() == BADLY_FORMATTED
    assert npm_run(project, "format")[0] == 0
    assert (project / "web/new.js").read_text() == CLEAN
    assert npm_run(project, "lint")[0] == 0


def test_lock_file_has_the_binaries_of_all_platforms_and_no_addresses() -> None:
    packages = json.loads((ROOT / "package-lock.json").read_text())["packages"]
    binaries = packages["node_modules/@biomejs/biome"]["optionalDependencies"]
    assert [name for name in binaries if f"node_modules/{name}" not in packages] == []
    assert [name for name, package in packages.items() if "resolved" in package] == []
