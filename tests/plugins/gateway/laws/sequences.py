"""Draws short sequences of actions. Each has few names and few kinds of action, so that its actions meet."""

from random import Random

from tests.plugins.gateway.laws.actions import (
    Configure,
    CreateKey,
    EditKey,
    EndOverlap,
    PauseKey,
    RecreateKey,
    Rename,
    RevokeKey,
    RotateKey,
    SetException,
    SetTeam,
    SignIn,
    SpendMuch,
    UploadPriceFile,
    UploadPrices,
    WritePriceFile,
)
from tests.plugins.gateway.laws.site import CUSTOMERS, MEMBER

_KEYS = ("a", "a", "b")
_TEAMS = ("t", "t", "t", "u")
_SECRETS = ("text 1", "text 2", "a 0")
_LIMITS = (
    {},
    {"budget_usd": 0},
    {"budget_usd": 5},
    {"budget_usd": 5, "budget_period": "day"},
    {"budget_usd": 1000, "budget_period": "total"},
    {"models": ["one/*"]},
    {"models": ["two/m", "group"]},
)
_OF_CUSTOMERS = (
    {},
    {"customer_budget_usd": 5},
    {"customer_budget_usd": 5, "customer_budget_period": "week", "customer_exceptions": {"": "unlimited"}},
    {"customer_budget_usd": 0, "customer_exceptions": {"ann": 1000}},
    {"customer_exceptions": {"ann": "5/total", "bob": 0}},
)
_OF_MEMBERS = (
    {},
    {"member_budget_usd": 0},
    {"member_budget_usd": 5},
    {"member_budget_usd": 5, "member_budget_period": "day"},
    {"member_budget_usd": 1000, "member_budget_period": "total"},
)
_GUARDED = ({}, {"keys": ["a"]}, {"teams": ["t"]}, {"except_keys": ["a"]})
_PRICES = ({"input": 2, "output": 2}, {"input": 30, "output": 30}, None)


class _Dice(Random):
    def limits_of_key(self):
        return self.choice(_LIMITS) | self.choice([{}, {}, {"team": "t"}])

    def configure_key(self):
        table = {"key": self.choice(_SECRETS), **self.limits_of_key()}
        return Configure({f"virtual_keys.{self.choice(_KEYS)}": self.choice([table, table, None])})

    def rename_key(self):
        return Rename("virtual_keys", *self.sample(["a", "b"], 2))

    def create_key(self):
        return CreateKey(self.choice(_KEYS), self.limits_of_key())

    def edit_key(self):
        return EditKey(self.choice(_KEYS), self.limits_of_key())

    def revoke_key(self):
        return RevokeKey(self.choice(_KEYS))

    def recreate_key(self):
        return RecreateKey(self.choice(_KEYS))

    def rotate_key(self):
        name = self.choice(_KEYS)
        return self.choice(
            [RotateKey(name), RotateKey(name, has_overlap=True), RotateKey(name, has_overlap=True), EndOverlap(name)]
        )

    def pause_key(self):
        return PauseKey(self.choice(_KEYS), self.choice([True, True, False]))

    def move_key(self):
        table = {"key": self.choice(["a 0", "a 1", "text 1"]), "budget_usd": 5, "paused": self.random() < 0.25}
        return Configure({"virtual_keys.a": self.choice([table, table, None])})

    def spend_with_any_secret(self):
        return SpendMuch(self.choice(["a 0", "a 1"]))

    def configure_team(self):
        return Configure({f"teams.{self.choice(_TEAMS)}": self.choice([*_LIMITS[:3], None])})

    def rename_team(self):
        return Rename("teams", *self.sample(["t", "u"], 2))

    def set_team(self):
        return SetTeam(self.choice(_TEAMS), self.choice([*_LIMITS[:3], None]))

    def budget_customers(self):
        limits = self.choice(_OF_CUSTOMERS)
        return self.choice([EditKey("a", limits), Configure({"virtual_keys.b": {"key": "text 1", **limits}})])

    def set_exception(self):
        return SetException("a", self.choice([*CUSTOMERS, ""]), self.choice([0, 5, "5/day", 1000, "unlimited", None]))

    def spend_as_customer(self):
        return SpendMuch(self.choice(["a 0", "a 0", "text 1"]), self.choice([*CUSTOMERS, ""]))

    def store_member_budget(self):
        return SetTeam("t", {"member_groups": ["staff"], **self.choice(_OF_MEMBERS)})

    def configure_member_budget(self):
        return Configure({"teams.t": {"member_groups": ["staff"], **self.choice(_OF_MEMBERS)}})

    def spend_as_member(self):
        return SpendMuch(MEMBER)

    def guard(self):
        return Configure({"filters.personal_data": self.choice(_GUARDED)})

    def spend_much(self):
        return SpendMuch(self.choice(_SECRETS))

    def route(self):
        return Configure({"models.group": self.choice([["one/m"], ["two/m"], ["two/m", "one/m"], ["one/n"], None])})

    def move_provider(self):
        return Configure({"providers.one.base_url": self.choice(["one", "two"])})

    def override(self):
        overrides = self.choice([{"m": {"set": {"top_p": 0.5}}}, {"*": {"remove": ["max_tokens"]}}, None])
        return Configure({f"providers.{self.choice(['one', 'two'])}.overrides": overrides})

    def confine(self):
        return Configure({"direct_models": self.choice([["one/*"], [], None])})

    def configure_price(self):
        return Configure({"prices.two/m": self.choice(_PRICES)})

    def name_price_file(self):
        return Configure({"price_updates": self.choice([{}, {}, None])})

    def write_price_file(self):
        return WritePriceFile(self.choice([7, 8, 9]))

    def upload_prices(self):
        return self.choice([UploadPrices(self.choice([3, 4, None])), UploadPriceFile()])


def draw(seed):
    """A few actions that set the scene, and four to seven from one theme."""
    dice = _Dice(seed)
    free_key = CreateKey("b")
    team = dice.choice([SetTeam("t", dice.choice(_LIMITS)), Configure({"teams.t": dice.choice(_LIMITS)})])
    stored_member = CreateKey("a", {"team": "t"})
    configured_member = Configure({"virtual_keys.a": {"key": "text 1", "team": "t"}})
    member = dice.choice([stored_member, configured_member])
    budget_members = dice.choice([dice.store_member_budget, dice.configure_member_budget])
    themes = [
        ([], [dice.configure_key, dice.create_key, dice.revoke_key]),
        ([], [dice.configure_key, dice.rename_key, dice.spend_much]),
        ([team, stored_member], [dice.configure_key, dice.edit_key, dice.spend_much]),
        ([team, member], [dice.configure_team, dice.set_team, dice.spend_much]),
        ([team, member], [dice.guard, dice.rename_team, dice.rename_key, dice.set_team, dice.edit_key]),
        (
            [free_key, CreateKey("a", dice.choice(_LIMITS))],
            [dice.route, dice.move_provider, dice.override, dice.confine],
        ),
        ([free_key], [dice.name_price_file, dice.write_price_file, dice.upload_prices, dice.configure_price]),
        ([team, stored_member], [dice.rotate_key, dice.pause_key, dice.recreate_key, dice.edit_key]),
        (
            [CreateKey("a", {"budget_usd": 5}), dice.choice([RecreateKey("a"), RotateKey("a", has_overlap=True)])],
            [dice.spend_with_any_secret, dice.revoke_key, dice.move_key, dice.create_key, dice.pause_key],
        ),
        ([CreateKey("a")], [dice.budget_customers, dice.set_exception, dice.spend_as_customer]),
        ([free_key, budget_members(), SignIn()], [budget_members, budget_members, dice.spend_as_member]),
    ]
    scene, kinds = themes[seed % len(themes)]
    return [*scene, *(dice.choice(kinds)() for _ in range(dice.randint(4, 7)))]
