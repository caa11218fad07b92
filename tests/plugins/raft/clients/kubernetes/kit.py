"""What the tests with a kube-apiserver share."""

from contextlib import suppress

import httpx

from tests.waiting import wait_until

START_S = 300.0
"""Kubernetes' programs start slowly on a busy machine."""


def answers(client: httpx.Client, url: str) -> bool:
    with suppress(httpx.TransportError):
        return client.get(url).is_success
    return False


def wait_for_apiserver(api: httpx.Client) -> None:
    for path in ("/readyz", "/api/v1/namespaces/default", "/api/v1/namespaces/kube-node-lease"):
        wait_until(lambda path=path: answers(api, path), f"kube-apiserver's {path}", START_S, interval_s=0.5)
