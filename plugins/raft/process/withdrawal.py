"""What a node still serves once its state is proven to differ from the majority's."""

from typing import Final

REFUSAL: Final = "the state of this node differs from the majority: use another node, and see /status on this one"
FOR_OPERATORS: Final = (
    *("/status", "/livez", "/readyz", "/metrics", "/health", "/version", "/members"),
    *(f"/{api}/{service}/" for api in ("v3", "v3beta") for service in ("maintenance", "cluster", "auth")),
    *(f"/etcdserverpb.{service}/" for service in ("Maintenance", "Cluster", "Auth")),
    "/grpc.health.v1.Health/Check",
)
_BACKUPS: Final = ("/snapshot", "/Snapshot")


def is_for_operators(path: str) -> bool:
    """Whether a request to this path shows no keys, and helps to repair the node."""
    return path.startswith(FOR_OPERATORS) and not path.endswith(_BACKUPS)
