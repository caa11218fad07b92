"""Carries over the region and the credentials of a deployment at Amazon Bedrock."""

import re
from typing import Any

from plugins.gateway.litellm.secrecy import variable_in
from plugins.gateway.litellm.source import Table


def aws_of(given: Table, *, has_key: bool) -> dict[str, Any]:
    """The provider's table `aws`."""
    source = given.source
    made: dict[str, Any] = {}
    for name in ("access_key_id", "secret_access_key", "session_token"):
        if not given.take(f"aws_{name}"):
            continue
        if has_key:
            given.note(f"aws_{name}", "ignored, because the deployment has an api_key")
        else:
            made[name] = source.secret(given, f"aws_{name}", f"LITELLM_AWS_{name}")
    if not has_key and not made.keys() >= {"access_key_id", "secret_access_key"}:
        source.variables |= {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"}
    region = given.take("aws_region_name", str) or ""
    if re.fullmatch(r"[a-z-]+\d", region):
        return made | {"region": region}
    source.variables.add("AWS_REGION")
    if variable_in(region) in ("AWS_REGION_NAME", "AWS_DEFAULT_REGION"):
        given.note("aws_region_name", "the gateway reads the region from AWS_REGION")
    elif region and variable_in(region) != "AWS_REGION":
        given.block("aws_region_name", "write the region itself, or requests go to the one in AWS_REGION")
    return made
