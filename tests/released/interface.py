"""Pins the names and signatures that a release's manual documents, and finds those that today's code breaks.

`python -P tests/released/interface.py FOLDER` pins the release whose files are in FOLDER. Without arguments, the
program prints each break in the installed code.

A line in `names.txt` has a module, and then its documented names. A line in `signatures.txt` has a name, its kind and
its parameters, separated by tabs.
"""

import ast
import dataclasses
import importlib
import inspect
import pkgutil
import re
import sys
from annotationlib import Format
from pathlib import Path

NAMES = Path(__file__).with_name("names.txt")
SIGNATURES = Path(__file__).with_name("signatures.txt")
PACKAGES = ("host", "plugins", "quartet", "quartet_raft")
NOT_CALLED = ("typing", "types", "collections", "_pytest")
PROTOCOL_METHODS = ("__call__", "__enter__", "__aenter__", "__iter__", "__aiter__", "__getitem__", "__len__")
# These folders of the manual describe Quartet's own code and its measurements.
NOT_FOR_USERS = ("development", "reports")
CODE = re.compile(r"^ *```.*?^ *```|`[^`\n]+`", re.DOTALL | re.MULTILINE)


def names_in(source):
    """The public names that a module defines, exports with `X as X`, or lists in `__all__`."""
    found = []
    for node in ast.parse(source).body:
        for each in node.body if isinstance(node, ast.If) and "__name__" not in ast.unparse(node.test) else [node]:
            match each:
                case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name) | ast.ClassDef(name=name):
                    found.append(name)
                case ast.Assign(targets=[ast.Name(id="__all__")], value=names):
                    found += ast.literal_eval(names)
                case ast.Assign() | ast.AnnAssign(value=ast.expr()):
                    targets = each.targets if isinstance(each, ast.Assign) else [each.target]
                    parts = [part for target in targets for part in getattr(target, "elts", [target])]
                    found += [part.id for part in parts if isinstance(part, ast.Name)]
                case ast.ImportFrom(names=aliases):
                    found += [alias.name for alias in aliases if alias.asname == alias.name]
    return [name for name in dict.fromkeys(found) if not name.startswith("_")]


def members_of(value):
    """The public methods, properties and fields that our own code gives to a class."""
    found = {}
    for base in value.__mro__ if isinstance(value, type) else ():
        if base.__module__.partition(".")[0] in PACKAGES:
            found |= vars(base) | inspect.get_annotations(base)
    return [name for name in found if not name.startswith("_") or name in PROTOCOL_METHODS]


def signature_of(value):
    """The kind of a value, and then its parameters as in a `def`. Annotations are left out."""
    # Nobody calls a type alias or a fixture.
    if not callable(value) or not hasattr(value, "__qualname__") or type(value).__module__.startswith(NOT_CALLED):
        return ["value"]
    kind = "async" if inspect.iscoroutinefunction(value) else "def"
    try:
        parameters = list(inspect.signature(value, annotation_format=Format.STRING).parameters.values())
    except ValueError:
        # A class that inherits its constructor from a built-in, as errors do.
        return [kind, "*args"]
    words = []
    for each in parameters:
        if each.kind == each.KEYWORD_ONLY and not any(word.startswith("*") for word in words):
            words.append("*")
        stars = {each.VAR_POSITIONAL: "*", each.VAR_KEYWORD: "**"}.get(each.kind, "")
        words.append(stars + each.name + ("" if each.default is each.empty else f"={_text_of(each.default)}"))
    if count := sum(each.kind == each.POSITIONAL_ONLY for each in parameters):
        words.insert(count, "/")
    return [kind, *words]


def _text_of(default):
    """A default in words that every process and every Python agree on."""
    if default is sys.executable:
        return "sys.executable"
    if default is None or type(default) in (bool, int, float, str, bytes):
        return repr(default)
    if type(default) in (tuple, frozenset):
        parts = [_text_of(part) for part in default]
        return f"({', '.join(parts if isinstance(default, tuple) else sorted(parts))})"
    if dataclasses.is_dataclass(default) and not isinstance(default, type):
        values = [(field, getattr(default, field.name)) for field in dataclasses.fields(default)]
        return _text_of(tuple((field.name, value) for field, value in values if value != field.default))
    return getattr(default, "__name__", "...")


def look_up(path):
    """The signature of `module:name` or `module:Class.member`, or None if the name is gone."""
    module, _, name = path.partition(":")
    name, _, member = name.partition(".")
    if not hasattr(module := importlib.import_module(module), name):
        return None
    value = getattr(module, name)
    if member and any(member in inspect.get_annotations(base) for base in getattr(value, "__mro__", ())):
        return ["value"]
    if member and not hasattr(value, member):
        return None
    return signature_of(getattr(value, member) if member else value)


def _parameters_of(words):
    """Map each name to its place (None if it has none), whether it can be a keyword, and its default."""
    found, place = {}, 0
    for index, word in enumerate(words):
        name, _, default = word.partition("=")
        if word.startswith("*"):
            place = None
            if word != "*":
                found["**" if word.startswith("**") else "*"] = (None, False, "...")
        elif word != "/":
            is_keyword = "/" not in words[index:]
            found[name] = (place, is_keyword, default)
            place = None if place is None else place + 1
    return found


def break_between(released, today, *, is_hook=False):
    """Say why a call of the `released` signature fails with that of `today`, or return None if all calls work.

    A plugin's hook names only the arguments that it wants, so a hook may gain any.
    """
    if today is None:
        return "it is gone"
    if released[0] != today[0]:
        return f"it was {released[0]}, and is {today[0]}"
    old, new = _parameters_of(released[1:]), _parameters_of(today[1:])
    by_place = {place: name for name, (place, _, _) in new.items() if place is not None}
    if "*" in old and len(by_place) > sum(place is not None for place, _, _ in old.values()):
        return "a new parameter takes the first of *args"
    for name, (place, is_keyword, default) in old.items():
        now = new.pop(name if is_keyword or place is None else by_place.get(place), None)
        if now is None or (is_keyword and not now[1]):
            return f"`{name}` is gone"
        if place not in (None, now[0]) and not is_hook:
            return f"`{name}` has left its place"
        if default not in ("", now[2]):
            return f"the default of `{name}` was {default}, and is {now[2] or 'missing'}"
    required = [name for name, (_, _, default) in new.items() if not default]
    return f"`{required[0]}` is new and has no default" if required and not is_hook else None


def breaks():
    """One line for each released name that is gone, and each public signature that refuses a released call."""
    for module, *names in map(str.split, NAMES.read_text().splitlines()):
        yield from (f"{module}:{name}: it is gone" for name in names if look_up(f"{module}:{name}") is None)
    for path, *released in (line.split("\t") for line in SIGNATURES.read_text().splitlines()):
        if reason := break_between(released, look_up(path), is_hook=path.startswith("host.hookspecs:quartet_")):
            yield f"{path}: {reason}"


def signatures_in(module, names, documented_words):
    """The lines of `signatures.txt` for names of a module, and for their documented members."""
    for name in names:
        members = members_of(pkgutil.resolve_name(f"{module}:{name}"))
        paths = [f"{module}:{name}.{member}" for member in members if member in documented_words]
        for path in (f"{module}:{name}", *paths):
            yield "\t".join([path, *look_up(path)])


def modules_in(root):
    """Map the name of each module below `root` to its public names."""
    files = [file for package in PACKAGES for file in (root / package).rglob("*.py")]
    modules = {".".join(file.relative_to(root).with_suffix("").parts).removesuffix(".__init__"): file for file in files}
    return {module: names_in(file.read_text("utf-8")) for module, file in sorted(modules.items())}


@dataclasses.dataclass(frozen=True)
class Page:
    """The words in the code of a page. `a.b.c` gives the paths `a.b.c` and `a.b`, and the names `a`, `b` and `c`."""

    paths: set[str]
    names: set[str]


def manual_in(root):
    """The pages of the manual that are for users."""
    for page in sorted((root / "docs").rglob("*.md")):
        if page.relative_to(root / "docs").parts[0] in NOT_FOR_USERS:
            continue
        code = " ".join(CODE.findall(page.read_text("utf-8")))
        paths = re.findall(r"\w+(?:\.\w+)*", code)
        parents = [path.rpartition(".")[0] for path in paths]
        yield Page(paths={*paths, *parents}, names=set(re.findall(r"\w+", code)))


def documented(modules, pages):
    """The modules that have documented names, with those names. A page documents a name if it also names the module."""
    found = {}
    for module, names in modules.items():
        # Nobody imports a hook. The pages of the plugin API document the hooks.
        named = "host.api" if module == "host.hookspecs" else module
        spellings = {named, f"quartet.{named}"}
        words = {name for page in pages if spellings & page.paths for name in page.names}
        if offered := [name for name in names if name in words]:
            found[module] = offered
    return found


def pin(root):
    sys.path.insert(0, str(root))
    pages = list(manual_in(root))
    modules = documented(modules_in(root), pages)
    words = set(PROTOCOL_METHODS).union(*(page.names for page in pages))
    NAMES.write_text("".join(f"{module} {' '.join(names)}\n" for module, names in modules.items()))
    signatures = [line for module, names in modules.items() for line in signatures_in(module, names, words)]
    SIGNATURES.write_text("".join(f"{line}\n" for line in signatures))


if __name__ == "__main__":
    if sys.argv[1:]:
        pin(Path(sys.argv[1]).resolve())
    else:
        sys.stdout.writelines(f"{line}\n" for line in breaks())
