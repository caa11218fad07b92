"""Reviews `private_paths` and `public_paths`. An entry that matches nothing can leave a site open."""

import posixpath
from collections.abc import Iterator

from host.base.remarks import Remark
from host.config.settings import Settings
from host.loader.inventory import Inventory
from host.path_prefix.app import FORWARDED
from host.review.site_map import RoutesByPlugin, SiteMap, map_site
from host.sign_in.paths import PrivatePaths


async def review_paths(settings: Settings, inventory: Inventory, running: RoutesByPlugin) -> list[Remark]:
    """The remarks about both lists, with keys inside `[sign_in]`."""
    private = settings.sign_in.private_paths
    public = settings.sign_in.public_paths
    if public and not private:
        text = 'it lists exceptions to private_paths, so the whole site is public — add private_paths = ["/"]'
        return [Remark(("public_paths",), f"{text}, or remove it", refuses="/" not in public)]
    if not public and set(private) <= {"/"}:
        return []
    site = await map_site(inventory, running)
    # Safe mode leaves these out.
    site.absent += sorted(settings.plugins.keys() - inventory.candidates.keys())
    return list(_Lists(settings, site).remarks())


class _Lists:
    """The two lists beside the site's paths. A path has no slash at its end here, so the whole site is ""."""

    def __init__(self, settings: Settings, site: SiteMap) -> None:
        self._site = site
        self._prefix = settings.server.path_prefix
        self._private = [path.rstrip("/") for path in settings.sign_in.private_paths]
        self._public = [path.rstrip("/") for path in settings.sign_in.public_paths]
        self._guard = PrivatePaths(self._private, self._public)

    def remarks(self) -> Iterator[Remark]:
        for path in self._private:
            if not self._exists(path):
                yield Remark(("private_paths",), self._mismatch(path), refuses=self._leaves_open(path))
            elif path and path == self._prefix and "" not in self._private:
                text = f'these paths leave out server.path_prefix, so "{path}" protects only {path}{path}'
                yield Remark(("private_paths",), f'{text} — write "/" for the whole site')
            elif self._has_forgotten_api(path):
                text = f'"{path}" is private, but its data at "/api{path}" are public'
                remedy = "add that path here or to public_paths. See /-/manual/operating/upgrades#the-host"
                yield Remark(("private_paths",), f"{text} — {remedy}", refuses=True)
        for path in self._public:
            if not self._exists(path):
                yield Remark(("public_paths",), self._mismatch(path))
            elif path in self._private:
                yield Remark(("public_paths",), f'"{path or "/"}" stays private, because private_paths has it too')
            elif not self._is_exception(path):
                text = f'"{path or "/"}" has no effect, because no private path is above it'
                yield Remark(("public_paths",), f"{text}. All paths outside private_paths are public")

    def _exists(self, path: str) -> bool:
        return path == _normalised(path) and self._site.has(path)

    def _has_forgotten_api(self, path: str) -> bool:
        api = f"/api{path}"
        is_open_on_purpose = any(f"{api}/".startswith(f"{each}/") for each in self._public)
        return self._site.has(api) and not self._guard.needs_person(api) and not is_open_on_purpose

    def _is_exception(self, path: str) -> bool:
        is_api_of_private_page = path.removeprefix("/api") in self._private
        return is_api_of_private_page or any(path.startswith(f"{each}/") for each in self._private)

    def _mismatch(self, path: str) -> str:
        text = f'"{path}" matches no path of this site'
        meant = self._meant(path)
        if meant is None:
            return f"{text} — `quartet routes` lists the paths of the enabled plugins"
        if self._prefix:
            return f'{text} — write "{meant or "/"}"; these paths leave out server.path_prefix'
        return f'{text} — write "{meant or "/"}"'

    def _leaves_open(self, path: str) -> bool:
        """Whether something is public that this entry, which matches nothing, was written to protect."""
        meant = self._meant(path)
        if meant is not None:
            return not self._guard.needs_person(meant)
        if self._site.absent or self._site.is_inside_an_app(path):
            return False
        return not any(self._exists(each) for each in self._private)

    def _meant(self, path: str) -> str | None:
        """The path of the site that the entry's writer probably had in mind."""
        path = _normalised(path)
        if self._prefix and f"{path}/".startswith(f"{self._prefix}/"):
            path = path.removeprefix(self._prefix)
        if self._is_of_absent_plugin(path):
            return None
        meant = self._site.respelt(path)
        if meant is None and self._prefix == FORWARDED and not self._site.is_inside_an_app(path):
            # Only the proxy knows the prefix. It is usually one segment.
            _, _, rest = path.removeprefix("/").partition("/")
            if rest or len(self._private) == 1:
                return self._site.respelt(rest)
        return meant

    def _is_of_absent_plugin(self, path: str) -> bool:
        first, _, _ = path.removeprefix("/api/").removeprefix("/").partition("/")
        return any(f"{first}-".startswith(f"{name}-") for name in self._site.absent)


def _normalised(path: str) -> str:
    return posixpath.normpath("/" + path.lstrip("/")).rstrip("/")
