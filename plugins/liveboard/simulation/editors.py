"""Authors that change marks as well: their words, box, points and the rest of `properties`."""

from random import Random

from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.simulation.authors import TEXTS, Author


class Editor(Author):
    """An author half of whose operations set properties."""

    def __init__(self, site: bytes, random: Random) -> None:
        super().__init__(site, random)
        # Operations that brought letters: the mark they belong to, and how many.
        self._letters: dict[o.OpId, tuple[o.OpId, int]] = {}

    def saw(self, operation: o.Operation) -> None:
        super().saw(operation)
        body = operation.body
        if isinstance(body, o.MARKS):
            self._letters[operation.id] = (operation.id, len(body.text) if isinstance(body, o.Text) else 0)
        elif isinstance(body, p.Write):
            self._letters[operation.id] = (body.targets[0], sum(len(each.text) for each in body.inserts))

    def _body(self) -> o.Body:
        random = self.random
        if not self.marks or random.random() < 0.5:
            return super()._body()
        targets = self._targets()
        mark = random.choice(self.marks[-30:])
        kind = random.randrange(12)
        if kind < 4:
            return self._write(mark)
        if kind < 6:
            return p.Resize(targets, tuple(self._box() for _ in targets))
        if kind == 6:
            stroke = self._stroke()
            return p.Reshape((mark,), stroke.points, stroke.pressures)
        if kind == 7:
            anchor = p.Anchor(*random.choice(self.marks), random.randrange(1001), random.randrange(1001))
            return p.Bind(targets, random.randint(1, 3), random.choice((anchor, anchor, None)))
        if kind == 8:
            return p.Attach(random.choice((targets, ())), random.choice(("vote", "comment")), random.choice(TEXTS))
        chosen = random.sample(tuple(p.FEATURES), random.randint(1, 3))
        ranges = {**p.FEATURE_RANGES, "rank": (-50, 50)}
        return p.Arrange(targets, **{name: random.randint(*ranges[name]) for name in chosen})

    def _write(self, mark: o.OpId) -> p.Write:
        """Letters put in and taken out behind those that are known, and now and then behind some that never were."""
        random = self.random
        runs = [(id, count) for id, (owner, count) in self._letters.items() if owner == mark] or [(mark, 0)]
        cuts = tuple(
            p.Letters(*id, random.randint(0, count), random.randint(1, 4)) for id, count in random.sample(runs, 1)
        )
        inserts = tuple(
            p.Insert(*id, random.randint(0, count + random.choice((0, 0, 0, 2))), random.choice(TEXTS))
            for id, count in random.choices(runs, k=random.randint(0, 2))
        )
        return p.Write((mark,), cuts if random.random() < 0.5 or not inserts else (), inserts)

    def _box(self) -> tuple[int, int, int, int]:
        return self._coordinate(), self._coordinate(), self._coordinate(), self._coordinate()


class Placer(Editor):
    """An editor a quarter of whose operations place marks."""

    def _body(self) -> o.Body:
        if not self.marks or self.random.random() < 0.75:
            return super()._body()
        targets = self._targets()
        return o.Place(targets, tuple((self._coordinate(), self._coordinate()) for _ in targets))
