"""The order of the checks that need the configuration, and which of them depend on the results of others."""

import re
import resource
from argparse import Namespace
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from host.base.errors import ConfigError
from host.base.secret import ServiceUrl
from host.commands.doctor import access, enabled_plugins, installation, machine, servers, sign_in
from host.commands.doctor.findings import Check, Finding, findings_of
from host.commands.options import settings_from
from host.config.settings import Settings
from host.loader.inventory import Inventory, take_inventory

_EMBEDDED: Final = ServiceUrl("embedded")


class Examination:
    """One run of the checks. All work happens inside a `Check`, so that no error can end the run."""

    def __init__(self, arguments: Namespace) -> None:
        self._arguments = arguments
        self._settings: Settings | None = None
        self._problems: list[str] = []
        self._inventory = Inventory({})
        self._failed: set[str] = set()

    def findings(self) -> Iterator[Finding]:
        """Run the checks, and yield each finding as it comes."""
        for finding in findings_of(self._checks()):
            if finding.state == "failure":
                self._failed.add(finding.subject)
            yield finding

    def _checks(self) -> Iterator[Check]:
        """Each check has run before the next one is chosen."""
        yield Check("folder", installation.check_working_dir)
        yield Check("configuration", self._read_settings)
        if (settings := self._settings) is None:
            return
        yield Check("plugins", partial(self._load_plugins, settings))
        # A section with a mistake has its defaults, and another program may listen at the default address.
        if not any(re.match(r"server\b", line) for line in self._problems):
            yield from self._access_checks(settings)
        if settings.sign_in.issuer:
            yield Check("issuer", partial(sign_in.check_sign_in, settings.sign_in))
        yield from self._storage_checks(settings)
        wanted = settings.server.limits.connections_max
        yield Check(
            "open files", lambda: machine.check_descriptors(wanted, resource.getrlimit(resource.RLIMIT_NOFILE)[0])
        )
        if self._inventory.ordered and "configuration" not in self._failed:
            yield Check("trial start", partial(self._try_start, settings))

    def _access_checks(self, settings: Settings) -> Iterator[Check]:
        yield Check("listener", partial(access.check_listener, settings))
        if (tls := settings.server.tls) is not None:
            for one in (replace(tls, others=()), *tls.others):
                yield Check("certificate", partial(access.check_certificate, one))
        yield Check("admin", partial(access.check_admin, settings))
        if self._arguments.url is not None:
            yield Check("front door", partial(access.check_public_url, settings, self._arguments.url))
        yield Check("names", partial(access.check_names, settings))

    def _storage_checks(self, settings: Settings) -> Iterator[Check]:
        folder = settings.data.dir
        if folder.is_absolute() or "folder" not in self._failed:
            yield Check("data folder", partial(machine.check_data_dir, folder))
            names = [plugin.name for plugin in self._inventory.ordered]
            yield Check("data folder", partial(machine.check_data_entries, folder, names))
            yield Check("disk", partial(machine.check_disks, folder, names))
            if settings.postgres.url.is_embedded:
                yield Check("Postgres data", partial(servers.check_embedded_data, folder))
        yield Check("Postgres", partial(servers.postgres_findings, settings, self._inventory))
        yield Check("Redis", partial(servers.redis_findings, settings, self._inventory))

    def _read_settings(self) -> list[Finding]:
        try:
            self._settings, self._problems = settings_from(self._arguments)
        except ConfigError as error:
            self._problems = error.problems
        return [Finding("configuration", "failure", line) for line in self._problems]

    def _load_plugins(self, settings: Settings) -> Iterator[Finding]:
        self._inventory = take_inventory(settings, safe_mode=self._arguments.safe_mode)
        yield from (Finding("configuration", "failure", line) for line in self._inventory.problems)
        if "configuration" not in self._failed:
            yield from enabled_plugins.check_notes(self._inventory, settings)
        if "configuration" not in self._failed:
            yield Finding("configuration", "ok", str(settings.path))
        yield from enabled_plugins.check_plugins(self._inventory)

    def _try_start(self, settings: Settings) -> Iterator[Finding]:
        """The trial start, unless an embedded server that it needs is missing."""
        inventory = self._inventory
        used = {name for plugin in inventory.ordered for name in plugin.services(inventory.configured[plugin.name][1])}
        for subject, url, check in (
            ("Postgres", settings.postgres.url, servers.check_postgres),
            ("Redis", settings.redis.url, servers.check_redis),
        ):
            if subject.lower() not in used:
                continue
            # A second search for a program that was not found would wait for the network again.
            is_missing = subject in self._failed if url.is_embedded else check(_EMBEDDED).state == "failure"
            if is_missing:
                found = f"skipped, because it needs an embedded {subject} and there is none"
                yield Finding("trial start", "warning", found)
                return
        yield from enabled_plugins.check_start(settings, safe_mode=self._arguments.safe_mode)
