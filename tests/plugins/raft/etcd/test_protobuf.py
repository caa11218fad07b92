"""Operations and results in protobuf. The library, and its mapping to JSON, are the judges."""

import json
import random
from typing import Any

import pytest
import trio
from google.protobuf.json_format import MessageToDict, ParseDict
from google.protobuf.message import DecodeError

from plugins.raft.process.etcd import answers, messages, protobuf
from plugins.raft.process.etcd.errors import EtcdError
from plugins.raft.process.etcd.schema import CLASSES
from quartet_raft.core.store import StoreError, encode_command
from quartet_raft.core.store.commands import decode_command
from quartet_raft.core.store.history import STAMP
from quartet_raft.core.store.ranges import Records
from quartet_raft.core.store.records import DeleteResult, PutResult, RangeResult, TxnResult

FROM_JSON = {
    "Range": messages.read_range,
    "Put": lambda document: (messages.read_put(document), False),
    "Delete": lambda document: (messages.read_delete(document), False),
    "Txn": messages.read_transaction,
}


def number(chance: random.Random) -> int:
    return min(2**63 - 1, 2 ** (7 * chance.randrange(1, 10)) - chance.choice((0, 1, chance.randrange(127))))


def any_fields(chance: random.Random, descriptor: Any) -> dict[str, Any]:
    def value(field: Any) -> Any:
        if field.message_type:
            return any_fields(chance, field.message_type)
        by_type = {field.TYPE_BYTES: chance.randbytes(2), field.TYPE_BOOL: True, field.TYPE_INT32: chance.randrange(5)}
        return by_type.get(field.type, number(chance) * chance.choice((1, -1)))

    count = 1 if descriptor.name == "Operation" else chance.randrange(len(descriptor.fields) + 1)
    return {
        field.name: [value(field) for _ in range(chance.randrange(3))] if field.is_repeated else value(field)
        for field in chance.sample(list(descriptor.fields), count)
    }


@pytest.mark.parametrize("kind", FROM_JSON)
def test_whole_and_damaged_requests_mean_the_same_as_their_json(kind: str) -> None:
    chance = random.Random(kind)
    for _ in range(500):
        data = bytearray(CLASSES[kind](**any_fields(chance, CLASSES[kind].DESCRIPTOR)).SerializeToString())
        if chance.random() < 0.4:
            at = chance.randrange(len(data) + 1)
            data[at : at + 1] = chance.randbytes(chance.randrange(3))
        try:
            expected = FROM_JSON[kind](MessageToDict(CLASSES[kind].FromString(bytes(data))))
        except (DecodeError, EtcdError, StoreError) as error:
            with pytest.raises(StoreError if isinstance(error, StoreError) else EtcdError):
                protobuf.read_operation(kind, bytes(data))
        else:
            assert repr(protobuf.read_operation(kind, bytes(data))) == repr(expected)
            assert decode_command(encode_command(expected[0], 7)) == (expected[0], 7)


def any_records(chance: random.Random, count: int) -> Records:
    def stamped() -> bytes:
        stamp = STAMP.pack(*(number(chance) for _ in range(3)), number(chance) * chance.choice((0, 1, -1)))
        return stamp + chance.randbytes(chance.choice((0, 1, 127, 128, 16384)))

    return Records([bytes([key]) * chance.choice((1, 128)) for key in range(count)], [stamped() for _ in range(count)])


def any_result(chance: random.Random) -> Any:
    found, revision, flag = any_records(chance, chance.choice((0, 1, 3, 30))), number(chance), chance.random() < 0.5
    if chance.random() < 0.3:
        return TxnResult(revision, flag, tuple(any_result(chance) for _ in range(chance.randrange(4))))
    put = PutResult(revision, next(iter(found), None))
    return chance.choice((put, RangeResult(revision, found, flag, len(found)), DeleteResult(revision, 300, found)))


async def test_short_and_long_answers_equal_their_json(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(protobuf, "_KEPT_BYTES_MAX", 100_000)
    chance, header, shorts = random.Random(1), protobuf.write("Done", {"header": {"revision": 5}}), 0
    for _ in range(150):
        result = any_result(chance)
        kind = CLASSES[type(result).__name__]
        expected = ParseDict(json.loads(b"".join(answers.write_operation(b'"header":{"revision":5}', result))), kind())
        written = b"".join(map(bytes, await protobuf.write_long(header, result, 2**30, trio.lowlevel.checkpoint)))
        assert kind.FromString(written) == expected
        short = protobuf.write_short(header, result)
        assert short in (None, written)
        shorts += short is not None
    assert 50 < shorts < 140


def test_a_full_cache_of_records_never_gives_an_older_value(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(protobuf, "_KEPT_BYTES_MAX", 3000)
    chance = random.Random(2)
    keys = [b"%d" % place for place in range(30)]
    stored = [STAMP.pack(1, 1, 1, 0)] * len(keys)
    for revision in range(2, 1000):
        stored[chance.randrange(len(keys))] = STAMP.pack(1, revision, 1, 0) + b"%d" % revision
        first = chance.randrange(len(keys))
        found = Records(keys[first : first + 5], stored[first : first + 5])
        answer = CLASSES["RangeResult"].FromString(protobuf.write_short(b"", RangeResult(revision, found, False, 5)))
        assert [(kv.key, kv.value) for kv in answer.kvs] == [(record.key, record.value) for record in found]
