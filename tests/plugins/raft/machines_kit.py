"""State machines with the mistakes that users make. Child processes import them."""

import json


class Rooms:
    """Right, although its snapshot has the order of a set."""

    def apply(self, command: bytes) -> bytes:
        do, name = command.decode().split()
        if do == "add":
            self.free.add(name)
        else:
            self.given[name] = self.take()
        return b""

    def take(self) -> str:
        self.free.remove(room := min(self.free))
        return room

    def read(self, query: bytes) -> bytes:
        return b"%d" % len(self.free)

    def snapshot(self) -> bytes:
        return json.dumps([list(self.free), self.given]).encode()

    def canonical_state(self) -> bytes:
        return json.dumps([sorted(self.free), self.given]).encode()

    def restore(self, data: bytes) -> None:
        free, self.given = json.loads(data or "[[], {}]")
        self.free = set(free)


class AnyRoom(Rooms):
    def take(self) -> str:
        return self.free.pop()


class Forgetful(Rooms):
    def restore(self, data: bytes) -> None:
        super().restore(data)
        self.given = {}


class Register:
    value = b""

    def apply(self, command: bytes) -> bytes:
        self.value = command
        return b""

    def read(self, query: bytes) -> bytes:
        return self.value

    def snapshot(self) -> bytes:
        return self.value

    def restore(self, data: bytes) -> None:
        self.value = data


class NewRegister(Register):
    machine_version = 2

    def version_needed(self, command: bytes) -> int:
        return 2 if command == b"new" else 1
