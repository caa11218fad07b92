"""Finding plugins, importing the enabled ones, and putting them in order.

Metadata first: a plugin that is not enabled is never imported, and one whose distribution does not fit this host is
refused before its import. Every plugin has a `pluggy.PluginManager` of its own: pluggy stops a call at the first
implementation that raises and loses the results of the others (`pluggy._callers._multicall`), and alone each error
has one plugin to name.
"""

import difflib
import importlib
import inspect
import pkgutil
import re
import traceback
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from graphlib import CycleError, TopologicalSorter
from importlib.metadata import Distribution, EntryPoint, entry_points, version
from pathlib import Path
from types import ModuleType
from typing import Any, cast

import pluggy
from packaging.requirements import InvalidRequirement, Requirement
from packaging.utils import canonicalize_name

from host import hookspecs
from host.api import API_VERSION
from host.base.crashes import crash_in, message_of
from host.base.errors import PluginError
from host.base.lazy import HOOK_PREFIX
from host.base.plain_commands import PlainCommand
from host.base.single_file import name_files
from host.descriptors import Command, PluginInfo, Service
from host.loader import BUILT_IN_FOLDER, BUILT_IN_PACKAGE
from host.loader.extension_checks import mistake_in

ENTRY_POINT_GROUP = "quartet.plugins"
HOST_DISTRIBUTION = "quartet-host"

_NAME = re.compile(r"[a-z][a-z0-9_]*")
_BORROWED_HOOKS = ("quartet_person", "quartet_belongings")


@dataclass(frozen=True)
class Candidate:
    """A plugin that could be enabled, known by its metadata alone. A built-in has no `distribution` or `file`."""

    name: str
    module: str
    distribution: Distribution | None = None
    file: Path | None = None

    @property
    def is_built_in(self) -> bool:
        return self.distribution is None and self.file is None

    # Every page lists the plugins, and each read of metadata parses a file.
    @cached_property
    def version(self) -> str:
        """The version of its distribution; any other plugin has that of the host."""
        return self.distribution.version if self.distribution else version(HOST_DISTRIBUTION)

    @cached_property
    def origin(self) -> str:
        """Where it comes from, for people: `built-in`, its file's name, or distribution and version."""
        if self.file is not None:
            return self.file.name
        return f"{self.distribution.name} {self.distribution.version}" if self.distribution else "built-in"

    def error(self, phase: str, reason: str, hint: str = "") -> PluginError:
        """An error that names this plugin and its origin."""
        return PluginError(self.name, phase, reason, origin=self.origin, hint=hint)


@dataclass(frozen=True, slots=True)
class LoadedPlugin:
    """An imported plugin whose hooks were checked. Call its hooks through `call`, which names it in every error."""

    candidate: Candidate
    info: PluginInfo
    manager: pluggy.PluginManager

    @property
    def name(self) -> str:
        return self.candidate.name

    @property
    def version(self) -> str:
        return self.info.version or self.candidate.version

    @property
    def module(self) -> object:
        """The imported code. A reload replaces that of an edited file."""
        return self.manager.get_plugin(self.name)

    @property
    def hooks(self) -> list[str]:
        """The names of the hooks that it implements, sorted."""
        return sorted(hook for hook, caller in vars(self.manager.hook).items() if caller.get_hookimpls())

    @property
    def extension_hooks(self) -> list[str]:
        """Those of `hooks` that other plugins have declared, and those whose results the host borrows."""
        return [hook for hook in self.hooks if not hasattr(hookspecs, hook) or hook in _BORROWED_HOOKS]

    def extensions(self, **arguments: Any) -> dict[str, Any]:
        """Call each of `extension_hooks`, and return the results by hook.

        Raises:
            PluginError: a hook raised, or returned something else than its declaration names.
        """
        found = {hook: self.call(hook, **arguments) for hook in self.extension_hooks}
        for hook, extension in found.items():
            kind = getattr(self.manager.hook, hook).spec.function.__annotations__.get("return")
            if reason := mistake_in(extension, kind):
                raise self.candidate.error(hook, reason)
        return found

    def services(self, config: Any) -> frozenset[Service]:
        """The services that it uses under this configuration (None: the plugin has none, or none that is valid).

        Raises:
            PluginError: its `services_of` raised.
        """
        more = self.info.services_of
        try:
            return self.info.services | (more(config) if more is not None and config is not None else frozenset())
        except BaseException as error:
            if crash_in(error)[0] is None:
                raise
            raise self.error("services_of", error) from error

    def reads_files(self, config: Any) -> bool:
        """Whether this configuration names files that it reads itself. Raises `PluginError` if its function raised."""
        try:
            return self.info.reads_files is not None and config is not None and self.info.reads_files(config)
        except BaseException as error:
            if crash_in(error)[0] is None:
                raise
            raise self.error("reads_files", error) from error

    def call(self, hook: str, **arguments: Any) -> Any:
        """The result of a hook: the value of a first-result hook, else the implementation's items as a list.

        Raises:
            PluginError: the hook raised, or returned something that cannot be iterated over.
        """
        caller = getattr(self.manager.hook, hook)
        try:
            result = caller(**arguments)
            if caller.spec.opts["firstresult"]:
                return result
            return [item for items in result if items is not None for item in items]
        except BaseException as error:
            if crash_in(error)[0] is None:
                raise
            raise self.error(hook, error) from error

    def error(self, phase: str, error: BaseException) -> PluginError:
        """`error`, attributed to this plugin and `phase`."""
        if isinstance(error, PluginError):
            return error
        return _plugin_error(self.candidate, phase, error)


def find_candidates(
    *, safe_mode: bool = False, files: Mapping[str, Path] | None = None
) -> tuple[dict[str, Candidate], list[PluginError]]:
    """All plugins that are there, by name, from metadata alone; in safe mode the built-in ones only.

    An entry point whose name is malformed or taken is left out and returned as an error. `files` are the plugins
    that the configuration names; they count only where the name is free.
    """
    found = {
        module.name: Candidate(module.name, f"{BUILT_IN_PACKAGE}.{module.name}")
        for module in pkgutil.iter_modules([str(BUILT_IN_FOLDER)])
        if module.ispkg
    }
    errors: list[PluginError] = []
    if safe_mode:
        return found, errors
    for entry in sorted(entry_points(group=ENTRY_POINT_GROUP), key=_entry_order):
        candidate = Candidate(entry.name, entry.value, entry.dist)
        if not _NAME.fullmatch(entry.name):
            reason, hint = "its entry point is not named in lower snake case", "rename it, as in `weather_feed`"
        elif entry.name in found:
            reason = f"the name is taken by {found[entry.name].origin}"
            hint = "uninstall one of the two"
            if found[entry.name].module == entry.value:
                # As after a package was renamed. Uninstalling one would delete the files of the other.
                hint = "the two packages have the same module: uninstall both, and install the one that you want"
        else:
            found[entry.name] = candidate
            continue
        errors.append(candidate.error("discovery", reason, hint))
    for name, file in (files or {}).items():
        found.setdefault(name, Candidate(name, f"quartet_{name}", file=file))
    return found, errors


def load(candidate: Candidate, others: Mapping[str, Candidate] | None = None) -> LoadedPlugin:
    """Import the plugin, check its hooks and get its info. `others` are all candidates, with those of files.

    Raises:
        PluginError: it does not fit this host, cannot be imported, or breaks a rule of hooks.
    """
    if others is not None:
        name_files({each.module: each.file for each in others.values() if each.file})
    plugin = _register(candidate)
    if isinstance(cast(object, plugin.info.extends), str):
        reason = f'extends is a tuple, and needs a comma: ("{plugin.info.extends}",)'
        raise candidate.error("quartet_info", reason)
    known = _hook_names()
    for name in dict.fromkeys(plugin.info.extends):
        specs = _specs_of(name, candidate, find_candidates()[0] if others is None else others)
        known += _declared_in(specs)
        try:
            plugin.manager.add_hookspecs(specs)
        except (pluggy.PluginValidationError, ValueError) as error:
            raise _plugin_error(candidate, "hooks", error) from error
    for hook in plugin.hooks:
        if hook not in known:
            near = suggestion(hook, known)
            owners = [name for name in others or () if hook.startswith(f"{HOOK_PREFIX}{name}_")]
            missing = [name for name in owners if name not in plugin.info.extends]
            hint = f'add extends=("{missing[0]}",) to its PluginInfo' if missing else ""
            reason = f"there is no hook {hook!r}{'' if hint else near}"
            raise candidate.error("hooks", reason, hint)
    return plugin


def _specs_of(name: str, extender: Candidate, others: Mapping[str, Candidate]) -> ModuleType | type:
    """The hooks that the plugin `name` declares. It is imported even if it is not enabled."""
    trouble = f"is not installed{suggestion(name, others)}"
    if name in others:
        try:
            if (specs := _register(others[name]).info.hookspecs) is not None:
                return specs
            trouble = "declares no hooks"
        except PluginError as error:
            trouble = f"cannot be loaded: {error.reason}"
    raise extender.error("hooks", f"it extends {name!r}, which {trouble}")


def _declared_in(specs: object) -> list[str]:
    return [name for name in dir(specs) if hasattr(getattr(specs, name), "quartet_spec")]


def _check_specs(candidate: Candidate, specs: object) -> None:
    prefix = f"{HOOK_PREFIX}{candidate.name}_"
    for name in _declared_in(specs):
        spec = getattr(specs, name)
        arguments = set(spec.__code__.co_varnames[: spec.__code__.co_argcount]) - {"self"}
        if not name.startswith(prefix) or arguments != {"ctx", "state"} or not spec.quartet_spec["firstresult"]:
            hint = f"name it {prefix}…(ctx, state), and mark it with host.api.hookspec"
            raise candidate.error("hooks", f"it declares {name} wrongly", hint)


def _register(candidate: Candidate) -> LoadedPlugin:
    """`load` without the hooks of other plugins."""
    _check_distribution(candidate)
    module = _import(candidate)
    _check_hooks(candidate, module)
    manager = pluggy.PluginManager("quartet")
    manager.add_hookspecs(hookspecs)
    try:
        manager.register(module, name=candidate.name)
    except pluggy.PluginValidationError as error:
        raise _plugin_error(candidate, "hooks", error) from error
    info = LoadedPlugin(candidate, PluginInfo(""), manager).call("quartet_info")
    if not isinstance(info, PluginInfo):
        reason = "the hook is missing" if info is None else f"it returned {type(info).__name__}"
        raise candidate.error("quartet_info", reason, "return a host.api.PluginInfo")
    _check_api(candidate, info.requires_api)
    _check_specs(candidate, info.hookspecs)
    for name in info.breaking_migrations or ():
        if info.migrations is None or name not in [path.name for path in info.migrations.glob("*.sql")]:
            reason = f"breaking_migrations has {name!r}, which is no file of its migrations"
            hint = 'give a tuple of file names, such as ("0002_rename.sql",)'
            raise candidate.error("quartet_info", reason, hint)
    return LoadedPlugin(candidate, info, manager)


def start_order(plugins: Iterable[LoadedPlugin]) -> tuple[list[LoadedPlugin], list[PluginError]]:
    """The plugins in the order in which they start, and an error for each that cannot.

    `requires` must be among them; `after` counts only for those that are. Those left out, by a missing requirement or
    by a cycle, take their dependents with them.
    """
    left = {plugin.name: plugin for plugin in plugins}
    errors: list[PluginError] = []
    while True:
        missing = {
            name: requirement
            for name, plugin in left.items()
            for requirement in plugin.info.requires
            if requirement not in left
        }
        for name, requirement in missing.items():
            reason = f"it requires {requirement!r}, which is not enabled or did not load"
            hint = f"set enabled = true under [plugins.{requirement}]"
            errors.append(left.pop(name).candidate.error("ordering", reason, hint))
        if missing:
            continue
        graph = {
            name: [*plugin.info.requires, *(other for other in plugin.info.after if other in left)]
            for name, plugin in sorted(left.items())
        }
        try:
            return [left[name] for name in TopologicalSorter(graph).static_order()], errors
        except CycleError as error:
            # graphlib lists the cycle against the direction of `requires`.
            cycle = list(reversed(error.args[1]))
            for name in set(cycle):
                plugin = left.pop(name)
                reason = f"its order is a cycle: {' → '.join(cycle)}"
                hint = "take one requires/after out"
                errors.append(plugin.candidate.error("ordering", reason, hint))


def runs_in_one(plugins: Sequence[LoadedPlugin]) -> set[str]:
    """The plugins that only one worker runs: those that say so, and those that require one of them.

    A plugin uses what it requires by plain calls, so both must be in one process. `plugins` are in start order.
    """
    single: set[str] = set()
    for plugin in plugins:
        if plugin.info.workers == "one" or single.intersection(plugin.info.requires):
            single.add(plugin.name)
    return single


def commands_of(plugin: LoadedPlugin) -> list[Command | PlainCommand]:
    """The subcommands that the plugin adds to the command line."""
    commands: list[Command | PlainCommand] = plugin.call("quartet_commands")
    return commands


def suggestion(name: str, known: Iterable[str]) -> str:
    """` (did you mean 'x'?)` when one of `known` is near to `name`, else nothing."""
    near = difflib.get_close_matches(name, list(known), n=1)
    return f" (did you mean {near[0]!r}?)" if near else ""


def _entry_order(entry: EntryPoint) -> tuple[str, str]:
    return entry.name, entry.dist.name if entry.dist else ""


def _hook_names() -> list[str]:
    return [name for name in vars(hookspecs) if name.startswith(HOOK_PREFIX)]


def _plugin_error(candidate: Candidate, phase: str, error: BaseException, hint: str = "") -> PluginError:
    """One line: the kind of error, its message, and the innermost place inside the plugin, when there is one."""
    reason = f"{type(error).__name__}: {message_of(error)}".splitlines()[0]
    if isinstance(error, pluggy.PluginValidationError):
        # Its last line names the wrong argument.
        reason = "; ".join([reason, *str(error).splitlines()[1:]])
    frames = traceback.extract_tb(error.__traceback__)
    place = str(candidate.file or f"/{candidate.module.replace('.', '/')}")
    own = [frame for frame in frames if place in frame.filename]
    if own:
        reason += f" at {own[-1].filename}:{own[-1].lineno}"
    return candidate.error(phase, reason, hint)


def _check_distribution(candidate: Candidate) -> None:
    """Compare the distribution's own requirement on the host with this host's version, before anything is imported."""
    if candidate.distribution is None:
        return
    ours = version(HOST_DISTRIBUTION)
    for line in candidate.distribution.requires or ():
        try:
            requirement = Requirement(line)
        except InvalidRequirement:
            continue
        if canonicalize_name(requirement.name) != HOST_DISTRIBUTION or (
            requirement.marker and not requirement.marker.evaluate()
        ):
            continue
        if not requirement.specifier.contains(ours, prereleases=True):
            reason = f"it requires {line}, and this is {HOST_DISTRIBUTION} {ours}"
            raise candidate.error("compatibility", reason, "install a version of the plugin made for this host")


def _check_api(candidate: Candidate, requires_api: str) -> None:
    try:
        major, minor = (int(part) for part in requires_api.split("."))
    except ValueError:
        reason = f'requires_api = {requires_api!r} is not "MAJOR.MINOR"'
        raise candidate.error("compatibility", reason) from None
    our_major, our_minor = (int(part) for part in API_VERSION.split("."))
    if major != our_major or minor > our_minor:
        reason = f"it needs plugin API {requires_api}, and this host has {API_VERSION}"
        hint = "upgrade the host" if (major, minor) > (our_major, our_minor) else "upgrade the plugin"
        raise candidate.error("compatibility", reason, hint)


def _import(candidate: Candidate) -> ModuleType:
    try:
        module = importlib.import_module(candidate.module)
        # A package with `lazy_hooks` imports the rest of the plugin now.
        dir(module)
    except BaseException as error:
        # SystemExit too: a script mistaken for a plugin must not end the host.
        if crash_in(error)[0] is None:
            raise
        hint = ""
        if isinstance(error, ModuleNotFoundError) and error.name == candidate.module.partition(".")[0]:
            # An editable install adds a folder to the module path, which Python reads only as it starts.
            hint = "if it was installed while the host ran, start the host again"
        elif isinstance(error, ModuleNotFoundError) and error.name == "host.api":
            hint = "another package named host comes first on the module path: import quartet.api, which is the same"
        elif isinstance(error, ModuleNotFoundError) and candidate.file is not None:
            hint = "install the library with quartet plugins install NAME"
            if (candidate.file.parent / f"{error.name}.py").is_file():
                hint = f"for several files, let `file` name an __init__.py, and write `from . import {error.name}`"
        raise _plugin_error(candidate, "import", error, hint) from error
    return module


def _check_hooks(candidate: Candidate, module: ModuleType) -> None:
    """Refuse misspelt, unmarked and asynchronous hooks, which pluggy would take or leave in silence."""
    known = _hook_names()
    for name, value in vars(module).items():
        if not inspect.isroutine(value):
            continue
        marked = hasattr(value, "quartet_impl")
        own = getattr(value, "__module__", "") in (module.__name__, f"{module.__name__}.hooks")
        reason = ""
        if not marked and own and name.startswith(HOOK_PREFIX):
            reason = f"{name} is not marked with @hookimpl"
        elif marked and name not in known and name.count("_") < 2:
            # A longer name may belong to another plugin's hook, which `load` checks.
            reason = f"there is no hook {name!r}{suggestion(name, known)}"
        elif marked and (inspect.iscoroutinefunction(value) or inspect.isasyncgenfunction(value)):
            reason = f"{name} is asynchronous, and hooks are not: await in a task, route or check that it returns"
        if reason:
            raise candidate.error("hooks", reason)
