"""The manual's nginx, which also adds the headers that OWASP's Secure Headers Project recommends."""

from contextlib import contextmanager

from tests.host.http.server.proxies_kit import nginx_conf, replaced
from tests.needs import needed
from tests.ports import free_port
from tests.soak.cluster.programs import Program

_FEATURES = "autoplay camera clipboard-read clipboard-write fullscreen geolocation microphone payment unload usb"
# Without Clear-Site-Data, which would remove every cookie with every answer. It is meant for a sign-out's answer.
HEADERS = {
    "Cache-Control": "no-store, max-age=0",
    "Content-Security-Policy": "default-src 'self'; form-action 'self'; base-uri 'self'; object-src 'none'; "
    "frame-ancestors 'none'; upgrade-insecure-requests",
    "Cross-Origin-Embedder-Policy": "require-corp",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Permissions-Policy": ", ".join(f"{feature}=()" for feature in _FEATURES.split()),
    "Referrer-Policy": "no-referrer",
    "Strict-Transport-Security": "max-age=63072000; includeSubDomains",
    "X-Content-Type-Options": "nosniff",
    "X-DNS-Prefetch-Control": "off",
    "X-Frame-Options": "deny",
    "X-Permitted-Cross-Domain-Policies": "none",
}


@contextmanager
def hardened_proxy(folder, host_url, port=None):
    """Yields the site's address, which has TLS."""
    needed("nginx", "apt install nginx-light")
    port = port or free_port()
    command = nginx_conf(folder, port, host_url.removeprefix("http://"))
    lines = "".join(f'add_header {name} "{value}" always;\n' for name, value in HEADERS.items())
    configuration = folder / "nginx.conf"
    configuration.write_text(replaced(configuration.read_text(), ("location / {", f"location / {{\n{lines}")))
    nginx = Program("nginx", folder, port, command)
    nginx.start()
    try:
        yield f"https://localhost:{port}"
    finally:
        nginx.kill()
