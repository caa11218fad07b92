"""The state machine of a program on 0.1.4. Its command `double` needs version 2."""


class Counter:
    machine_version = 2

    def __init__(self):
        self.value = 0

    def version_needed(self, command):
        return 2 if command == b"double" else 1

    def apply(self, command):
        self.value += self.value if command == b"double" else int(command)
        return self.snapshot()

    def read(self, query):
        return self.snapshot()

    def snapshot(self):
        return b"%d" % self.value

    def canonical_state(self):
        return self.snapshot()

    def restore(self, data):
        self.value = int(data or 0)
