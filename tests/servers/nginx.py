"""A real nginx in front of a host."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from tests.host.http.server.proxies_kit import running
from tests.needs import needed
from tests.ports import free_port

NGINX = """daemon off;
user root;
worker_processes 1;
pid {folder}/pid;
error_log stderr;
events {{}}
http {{
    access_log off;
    client_body_temp_path {folder}/client_body;
    proxy_temp_path {folder}/proxy;
    fastcgi_temp_path {folder}/fastcgi;
    uwsgi_temp_path {folder}/uwsgi;
    scgi_temp_path {folder}/scgi;
    server {{
        listen 127.0.0.1:{port};
        location / {{ {more} proxy_pass http://{upstream}; }}
    }}
}}
"""


@asynccontextmanager
async def nginx(folder: Path, upstream: str, more: str = "", program: str = "nginx") -> AsyncIterator[str]:
    """The URL of an nginx with a plain `proxy_pass`."""
    needed(program, "apt install nginx-light")
    port = free_port()
    conf = folder / "nginx.conf"
    conf.write_text(NGINX.format(folder=folder, port=port, upstream=upstream, more=more))
    async with running([program, "-p", str(folder), "-e", "stderr", "-c", str(conf)], port, folder):
        yield f"http://127.0.0.1:{port}"
