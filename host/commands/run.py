"""`quartet run`: run the host until shutdown is requested."""

import os
import signal
from argparse import Namespace
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

import structlog
import trio

from host.base.errors import ConfigError, HostError
from host.commands import Exit
from host.commands.options import settings_from
from host.commands.start_lines import start_lines
from host.commands.terminal import Terminal
from host.config.settings import Settings
from host.config.sources import CONFIG_NAME, ENV_CONFIG, find_config, shipped_config
from host.loader.inventory import take_inventory
from host.services.logs import configure_logging

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")


def run(arguments: Namespace, terminal: Terminal) -> int:
    from host.application import Application, Options
    from host.reloader.child import VARIABLE, Parent
    from host.review.step import enforce_review
    from host.system.listeners import warn_of_few_descriptors
    from host.workers.link import Assignment, WorkerLink
    from host.workers.manager import Manager

    parent = None
    if getattr(arguments, "reload", False):
        if VARIABLE not in os.environ:
            return _run_reloader(arguments, terminal)
        arguments.sets = ["overview.prove_at_start=false", *arguments.sets, "server.workers=1", "server.drain_delay=0"]
        parent = Parent(terminal.note)
        trio.run(parent.watch_plugins, _read(arguments)[0])
    assignment = Assignment.taken_from(os.environ)
    if assignment is not None:
        # A worker is in the terminal's background, where `stty tostop` would stop it at its first log line.
        signal.signal(signal.SIGTTOU, signal.SIG_IGN)
    original = find_config(arguments.config, os.environ)
    if assignment is not None and assignment.config:
        # What the manager has read: the file may be in the middle of a change.
        arguments.config = Path(assignment.config)
    secret_files = assignment.secret_contents if assignment is not None else dict

    def read() -> Settings:
        settings = _settings(arguments, secret_files())
        settings.raw.name_original(original)
        if settings.path != shipped_config():
            # If the file is gone at a reload, the shipped defaults must not take its place.
            arguments.config = settings.path
        return settings

    settings = read()
    worker = assignment.number if assignment is not None else None
    crash_file = settings.data.dir / ("crashes.log" if worker is None else f"crashes-worker-{worker}.log")
    configure_logging(settings.log.format, settings.log.level, crash_file=crash_file, worker=worker)
    say = start_lines(terminal, settings.log.format)
    options = Options(
        safe_mode=arguments.safe_mode,
        strict_plugins=arguments.strict_plugins,
        reload=read,
        announce=say,
        shows_link=terminal.err.isatty() and settings.log.format != "json",
        link=WorkerLink(assignment) if assignment is not None else None,
        servers=parent,
        sockets=parent.sockets if parent is not None else (),
    )
    if assignment is None:
        say(f"Quartet reads {settings.path}")
        warn_of_few_descriptors(settings)
    try:
        if assignment is None and settings.server.worker_count > 1:
            return trio.run(Manager(settings, options, enforce_review).run)
        return trio.run(Application(settings, options).run)
    except HostError as error:
        if settings.log.format != "json":
            raise
        log.critical("the host cannot run", reason=str(error))
        return Exit.CONFIG if isinstance(error, ConfigError) else Exit.FAILURE


def _run_reloader(arguments: Namespace, terminal: Terminal) -> int:
    from host.reloader.parent import Reloader

    def read() -> Settings:
        settings, problems = _read(arguments)
        if problems:
            raise ConfigError(problems)
        return settings

    settings = Settings()
    # The host shows the mistakes.
    with suppress(ConfigError):
        settings = _read(arguments)[0]
    configure_logging(settings.log.format, settings.log.level)
    say = start_lines(terminal, settings.log.format)
    say("Quartet runs one worker, and restarts when you save a plugin or the configuration.")
    config = Path(arguments.config or os.environ.get(ENV_CONFIG) or CONFIG_NAME)
    return trio.run(Reloader(config, read, say).run)


def _read(arguments: Namespace, secret_files: Mapping[str, bytes] | None = None) -> tuple[Settings, list[str]]:
    sets = [f"log.format={arguments.log_format}"] if arguments.log_format else []
    sets += ["log.level=debug"] if arguments.verbose else ["log.level=warning"] if arguments.quiet else []
    return settings_from(arguments, sets, secret_files)


def _settings(arguments: Namespace, secret_files: Mapping[str, bytes]) -> Settings:
    """The settings, once nothing is wrong with them.

    Raises:
        ConfigError: with all problems, those of the plugins' sections included.
    """
    settings, problems = _read(arguments, secret_files)
    if problems:
        # The plugins' problems belong to the same list, so that one look mends them all.
        problems += take_inventory(settings, safe_mode=arguments.safe_mode).problems
        raise ConfigError(list(dict.fromkeys(problems)))
    return settings
