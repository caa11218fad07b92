"""What an operator does. `do` returns the action that reverses it, or None if the site has refused it."""

import copy
from dataclasses import dataclass, field

from tests.plugins.gateway.laws.site import MEMBER, price_list

_NO_LIMITS = {"models": None, "budget_usd": None, "budget_period": None}
_NO_LIMITS |= dict.fromkeys(("customer_budget_usd", "customer_budget_period"))


@dataclass
class Irreversible:
    """What `do` returns for an accepted action that cannot be reversed and then repeated."""


@dataclass
class Configure:
    """Set values in `[plugins.gateway]` by their paths, such as "teams.t", and reload. None removes a value."""

    values: dict

    async def do(self, site):
        typed = copy.deepcopy(site.typed)
        former = {}
        for path, value in self.values.items():
            *above, name = path.split(".")
            table = typed.section
            for part in above:
                table = table.setdefault(part, {})
            former[path] = table.pop(name, None)
            if value is not None:
                table[name] = copy.deepcopy(value)
        return Configure(former) if await site.reload(typed) else None


@dataclass
class Rename:
    """Rename a table of `virtual_keys` or `teams`. The configured keys of a team follow it."""

    kind: str
    old: str
    new: str

    async def do(self, site):
        tables = site.typed.section.get(self.kind, {})
        if self.old not in tables or self.new in tables:
            return None
        values = {f"{self.kind}.{self.old}": None, f"{self.kind}.{self.new}": tables[self.old]}
        for name, key in site.typed.section.get("virtual_keys", {}).items():
            if self.kind == "teams" and key.get("team") == self.old:
                values[f"virtual_keys.{name}.team"] = self.new
        return await Configure(values).do(site)


@dataclass
class WritePriceFile:
    usd: float

    async def do(self, site):
        typed = copy.deepcopy(site.typed)
        former, typed.price_in_file = typed.price_in_file, self.usd
        return WritePriceFile(former) if await site.reload(typed) else None


@dataclass
class UploadPrices:
    """None resets the prices."""

    usd: float | None

    async def do(self, site):
        if self.usd is None:
            answer = await site.order("DELETE", "/prices")
        else:
            answer = await site.order("PUT", "/prices", price_list(self.usd))
        if answer is None:
            return None
        former, site.typed.uploaded_price = site.typed.uploaded_price, self.usd
        was_file, site.typed.has_uploaded_file = site.typed.has_uploaded_file, False
        return Irreversible() if was_file else UploadPrices(former)


@dataclass
class UploadPriceFile:
    """Load the price file as `prices update --file` does, whether the configuration names it or not."""

    async def do(self, site):
        typed = site.typed
        if await site.order("PUT", f"/prices?path={site.folder}/prices.json", price_list(typed.price_in_file)) is None:
            return None
        typed.uploaded_price, typed.has_uploaded_file = typed.price_in_file, True
        return Irreversible()


@dataclass
class CreateKey:
    """The secret of the first key named "a" gets the label "a 0", unless `label` gives one."""

    name: str
    limits: dict = field(default_factory=dict)
    label: str = field(default="", repr=False)

    async def do(self, site):
        answer = await site.order("POST", "/keys", {"name": self.name, **self.limits})
        if answer is None:
            return None
        site.keys_made[self.name] += 1
        site.typed.keys[self.name] = self.limits
        site.typed.labels[self.name] = [_note_secret(site, answer, self.label)]
        return Irreversible()


@dataclass
class RecreateKey:
    """Revoke a stored key, and give its name and its limits to a new one."""

    name: str

    async def do(self, site):
        limits = site.typed.keys.get(self.name)
        return await RevokeKey(self.name).do(site) and (await CreateKey(self.name, limits).do(site) or Irreversible())


@dataclass
class RotateKey:
    """An overlap lasts longer than any sequence."""

    name: str
    has_overlap: bool = False
    label: str = field(default="", repr=False)

    async def do(self, site):
        answer = await site.order("POST", f"/keys/{self.name}/rotate", {"overlap": "1d" if self.has_overlap else 0})
        if answer is None:
            return None
        kept = site.typed.labels[self.name] if self.has_overlap else []
        site.typed.labels[self.name] = [*kept, _note_secret(site, answer, self.label)]
        return Irreversible()


@dataclass
class EndOverlap:
    name: str

    async def do(self, site):
        if await site.order("DELETE", f"/keys/{self.name}/overlap") is None:
            return None
        del site.typed.labels[self.name][:-1]
        return Irreversible()


@dataclass
class PauseKey:
    """With `is_paused=False`, resume the key."""

    name: str
    is_paused: bool = True

    async def do(self, site):
        if await site.order("POST", f"/keys/{self.name}/{'pause' if self.is_paused else 'resume'}") is None:
            return None
        was_paused = self.name in site.typed.paused
        (site.typed.paused.add if self.is_paused else site.typed.paused.discard)(self.name)
        return PauseKey(self.name, was_paused)


def _note_secret(site, answer, label):
    """Keep the secret in this answer, and return its label."""
    name = answer.json()["name"]
    earlier = sum(each.startswith(f"{name} ") for each in site.secrets)
    label = label or f"{name} {earlier}"
    site.secrets[label] = answer.json()["key"]
    return label


@dataclass
class EditKey:
    """Give a stored key exactly these limits."""

    name: str
    limits: dict

    async def do(self, site):
        removed = dict.fromkeys(site.typed.keys.get(self.name, {}).get("customer_exceptions", {}))
        exceptions = {"customer_exceptions": removed | self.limits.get("customer_exceptions", {})}
        if (
            await site.order("PATCH", f"/keys/{self.name}", {"team": None, **_NO_LIMITS, **self.limits, **exceptions})
            is None
        ):
            return None
        former, site.typed.keys[self.name] = site.typed.keys[self.name], self.limits
        return EditKey(self.name, former)


@dataclass
class SetException:
    """Change the exception of one of a stored key's customers. None removes it."""

    name: str
    customer: str
    budget: float | str | None

    async def do(self, site):
        change = {self.customer: self.budget}
        if await site.order("PATCH", f"/keys/{self.name}", {"customer_exceptions": change}) is None:
            return None
        limits = site.typed.keys[self.name]
        former = limits.get("customer_exceptions", {})
        exceptions = {customer: budget for customer, budget in (former | change).items() if budget is not None}
        site.typed.keys[self.name] = limits | {"customer_exceptions": exceptions}
        return SetException(self.name, self.customer, former.get(self.customer))


@dataclass
class SignIn:
    """From now on, a person of the group "staff" asks too, with a sign-in and without a key."""

    async def do(self, site):
        site.secrets[MEMBER] = MEMBER
        return Irreversible()


@dataclass
class RevokeKey:
    name: str

    async def do(self, site):
        if await site.order("DELETE", f"/keys/{self.name}") is None:
            return None
        del site.typed.keys[self.name], site.typed.labels[self.name]
        site.typed.paused.discard(self.name)
        return Irreversible()


@dataclass
class SetTeam:
    """Give a stored team exactly these limits. None deletes it."""

    name: str
    limits: dict | None

    async def do(self, site):
        if self.limits is None:
            answer = await site.order("DELETE", f"/teams/{self.name}")
        else:
            answer = await site.order("PUT", f"/teams/{self.name}", {"budget_usd": None, **self.limits})
        if answer is None:
            return None
        former = site.typed.teams.pop(self.name, None)
        if self.limits is not None:
            site.typed.teams[self.name] = self.limits
        return SetTeam(self.name, former)


@dataclass
class SpendMuch:
    """One request that uses up a budget of a few dollars."""

    secret: str
    customer: str = ""

    async def do(self, site):
        has_spent = self.secret in site.secrets and await site.spend_much(self.secret, self.customer)
        return Irreversible() if has_spent else None
