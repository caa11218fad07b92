"""Finds the routes that take a form, because their `Operation` declares one. The mount need not list its type."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, fields
from typing import Any

from host.asgi.admin_routes import path_pattern, reaches
from host.asgi.router import Router, operations_in
from host.descriptors import Mount, Operation, Page


@dataclass(frozen=True, slots=True)
class MountWithForms(Mount):
    """`form_routes` matches the method and path of each request that may carry a form, as in "POST /notes/7"."""

    form_routes: re.Pattern[str] | None = None


def with_form_routes(routes: Sequence[Mount | Page]) -> list[Mount | Page]:
    """A plugin's routes, of which the mounts know their forms. Call it before anything wraps their routers."""
    mounts = [route for route in routes if isinstance(route, Mount)]
    operations = [operation for mount in mounts for operation in mount.operations]
    for mount in mounts:
        if isinstance(mount.app, Router):
            operations += operations_in(mount.app)
    with_form = [operation for operation in operations if operation.form]
    return [_with_forms(route, with_form) if isinstance(route, Mount) else route for route in routes]


def _with_forms(mount: Mount, operations: Sequence[Operation]) -> Mount:
    patterns = [f"{each.method.upper()} {path_pattern(each)}" for each in operations if reaches(each.path, mount.path)]
    if not patterns:
        return mount
    given: dict[str, Any] = {field.name: getattr(mount, field.name) for field in fields(Mount)}
    return MountWithForms(**given, form_routes=re.compile("|".join(patterns), re.DOTALL))
