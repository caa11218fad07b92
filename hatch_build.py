"""Builds the wheel, in which `host`, `plugins`, `web` and the manual are parts of the package `quartet`.

A project that has folders of these names can then use Quartet, too.

The imports in them are rewritten to match (`from host.api import …` becomes `from quartet.host.api import …`). Nothing
else changes, so a module name in a string must be built from `__package__`.

Every module is still found under its short name, after everything else on the module path: a project's own `host/` or
`plugins/` comes first. The wheel has a small file for each name with one dot, and `quartet.aliases` does the rest. An
editable installation has the folders as they are.
"""

import ast
import pkgutil
import platform
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any, Final

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

MOVED: Final = ("host", "plugins")
SHORT_NAMES_FOLDER: Final = "quartet/short_names"
SHORT_NAME: Final = '''\
"""`quartet.{name}`, the same module, under its short name."""

import sys
from runpy import run_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from quartet.{name} import *
elif __name__ == "__main__":
    run_module("quartet.{name}", run_name="__main__", alter_sys=True)
else:
    from quartet.aliases import for_short_name

    sys.modules[__name__] = for_short_name(__name__)
'''


class WheelHook(BuildHookInterface[Any]):
    """Adds the rewritten modules and the short names to a wheel."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Called by hatchling before it builds; `version` is "editable" for an editable installation."""
        if version == "editable":
            return
        # Installers check this only after the build, which cannot parse the source with an older Python.
        project = self.metadata.core
        if platform.python_version() not in project.python_constraint:
            raise SystemExit(f"Quartet needs Python {project.requires_python}, found {platform.python_version()}")
        self._folder = tempfile.TemporaryDirectory(prefix="quartet-wheel-")
        added = {
            f"{SHORT_NAMES_FOLDER}/{name.replace('.', '/')}.py": SHORT_NAME.format(name=name)
            for name in short_names(Path(self.root))
        }
        added |= {f"{SHORT_NAMES_FOLDER}/{top}/py.typed": "" for top in MOVED}
        # Type checkers run no finder, so they need stubs. Python prefers `gateway.py` to a folder of stubs.
        for name in (path.parent.name for path in Path(self.root).glob("plugins/*/extension.py")):
            for stub, module in (("__init__", name), ("extension", f"{name}.extension")):
                added[f"{SHORT_NAMES_FOLDER}/plugins/{name}/{stub}.pyi"] = f"from quartet.plugins.{module} import *\n"
        added["quartet_short_names.pth"] = f"{SHORT_NAMES_FOLDER}\n"
        for file in self.build_config.builder.recurse_included_files():
            # The examples are for readers, who write the short names.
            if file.path.endswith(".py") and not file.distribution_path.startswith("quartet/examples/"):
                source = Path(file.path).read_text("utf-8")
                rewritten = with_long_names(source)
                if rewritten != source:
                    added[file.distribution_path] = rewritten
        # `python3 WHEEL/quartet/make_venv FOLDER` gets the right Python before anything is installed.
        added["quartet/make_venv/__main__.py"] = Path(self.root, "make_venv.py").read_text("utf-8")
        for name in (".python-version", "run.lock"):
            added[f"quartet/make_venv/{name}"] = Path(self.root, name).read_text("utf-8")
        for index in _manual_index(Path(self.root), Path(self._folder.name)):
            build_data["force_include"][str(index)] = f"quartet/{index.relative_to(self._folder.name)}"
        for number, (path, text) in enumerate(added.items()):
            written = Path(self._folder.name, str(number))
            written.write_text(text, "utf-8")
            build_data["force_include"][str(written)] = path

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        """Called by hatchling after it has built."""
        if version != "editable":
            self._folder.cleanup()


def _manual_index(root: Path, folder: Path) -> list[Path]:
    """Write the index of the manual's search below the folder, and return its files."""
    subprocess.run([sys.executable, "-B", "-m", "host.site.manual.indexing", folder], cwd=root, check=True)
    return list(folder.rglob("*.sqlite"))


def short_names(root: Path) -> list[str]:
    """The modules and packages directly in `host` and `plugins`."""
    return [module.name for top in MOVED for module in pkgutil.iter_modules([str(root / top)], f"{top}.")]


def with_long_names(source: str) -> str:
    """The source with `quartet.` before the packages of `MOVED` in its import statements."""
    lines = source.splitlines(keepends=True)
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.ImportFrom) and node.level == 0 and (node.module or "").partition(".")[0] in MOVED:
            lines[node.lineno - 1] = re.sub(
                r"\bfrom (?=host|plugins)", "from quartet.", lines[node.lineno - 1], count=1
            )
        elif isinstance(node, ast.Import) and any(name.name.partition(".")[0] in MOVED for name in node.names):
            raise ValueError(f"write `from … import`, as the wheel needs it: {lines[node.lineno - 1]}")
    return "".join(lines)
