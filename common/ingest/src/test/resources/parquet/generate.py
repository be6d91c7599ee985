"""Writes the Parquet fixtures in layouts/ and hostile/. Needs pyarrow and numpy.

    generate.py        the small set that is checked in
    generate.py DIR    the full matrix; run ParquetReaderTest with -Delanus.parquet.layouts=DIR

Every TABLE-VARIANT.parquet holds the rows of TABLE.jsonl, as pyarrow reads them.
"""
import base64
import datetime
import decimal
import itertools
import json
import random
import struct
import sys
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

CODECS = ["none", "snappy", "gzip", "zstd", "lz4", "brotli"]
INTEGERS = ["id", "i32", "u32", "u64", "longs.list.element"]


def encoded(**columns):
    return dict(use_dictionary=False, column_encoding={c: e for e, names in columns.items() for c in names})


LAYOUTS = {
    "plain": dict(use_dictionary=False, use_deprecated_int96_timestamps=True, use_compliant_nested_type=False),
    "dictionary": dict(write_page_index=True, write_page_checksum=True, store_decimal_as_integer=True),
    "fallback": dict(dictionary_pagesize_limit=40),
    "delta": encoded(DELTA_BINARY_PACKED=INTEGERS, DELTA_BYTE_ARRAY=["text", "fixed", "absent"], RLE=["flag"]),
    "lengths": encoded(DELTA_LENGTH_BYTE_ARRAY=["text", "absent"]),
    "split": encoded(BYTE_STREAM_SPLIT=INTEGERS + ["double", "half", "fixed", "v.list.element"]),
}


def table(rows):
    rng = random.Random(1)

    def column(kind, value):
        return pa.array([None if i % 5 == 3 else value(i) for i in range(rows)], kind)

    def signed(bits):
        return rng.choice([-2 ** (bits - 1), 2 ** (bits - 1) - 1, rng.getrandbits(bits - 1), -1])

    member = pa.struct([("n", pa.int8()), ("inner", pa.list_(pa.uint8()))])
    made = pa.table({
        "id": pa.array(range(rows), pa.int64()),
        "v": pa.array([[i / 4, -0.0] for i in range(rows)], pa.list_(pa.field("element", pa.float32(), False), 2)),
        "flag": column(pa.bool_(), lambda i: i % 3 == 0),
        "i32": column(pa.int32(), lambda i: signed(32)),
        "u32": column(pa.uint32(), lambda i: 2 ** 32 - 1 - i),
        "u64": column(pa.uint64(), lambda i: signed(64) + 2 ** 63),
        "double": column(pa.float64(), lambda i: rng.random()),
        "half": column(pa.float16(), lambda i: np.float16(i / 8)),
        "price": column(pa.decimal128(9, 2), lambda i: decimal.Decimal(i - 5) / 4),
        "text": column(pa.large_string(), lambda i: f"é😀\r\n{i // 2}" * (i % 3)),
        "fixed": column(pa.binary(2), lambda i: bytes([255, i % 256])),
        "at": column(pa.timestamp("us", "UTC"), lambda i: (i - 5) * 10 ** 13 + 1),
        "absent": column(pa.string(), lambda i: None),
        "untyped": pa.nulls(rows),
        "longs": column(pa.large_list(pa.int64()), lambda i: [j * j % 97 for j in range(300 if i == 1 else i % 3)]),
        "structs": column(pa.list_(member), lambda i: [{"n": -1, "inner": [255, None]}, None, {"inner": []}][:i % 4]),
    })
    return made.cast(pa.schema([f.with_nullable(f.name not in ("id", "v")) for f in made.schema]))


VECTORS = {"f16": np.float16, "f32": np.float32, "f64": np.float64, "i8": np.int8, "u8": np.uint8, "i64": np.int64}
ELEMENTS = [name + ".list.element" for name in VECTORS]
VECTOR_LAYOUTS = {
    "dictionary": {},
    "fallback": dict(dictionary_pagesize_limit=40),
    "delta": encoded(DELTA_BYTE_ARRAY=ELEMENTS[:1], DELTA_BINARY_PACKED=ELEMENTS[3:]),
    "split": encoded(BYTE_STREAM_SPLIT=ELEMENTS),
}


def vectors():
    """Returns lists that are long enough for runs of levels, among them null and empty ones and null elements."""
    def column(kind):
        full = [[kind((7 * row + 11 * i) % 100) for i in range(20)] for row in range(4)]
        rows = [full[0], None, full[1], [], full[2][:17] + [None] + full[2][17:], [None, kind(1)], full[3] * 2]
        return pa.array(rows, pa.list_(pa.from_numpy_dtype(kind)))

    return pa.table({name: column(kind) for name, kind in VECTORS.items()})


def to_json(value):
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, datetime.datetime):
        return value.isoformat().replace("+00:00", "Z")
    return float(value)


def expect(path, rows):
    path.write_text("".join(json.dumps(row, default=to_json, separators=(",", ":")) + "\n" for row in rows))


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def thrift(value):
    """Returns the type and the bytes in the compact protocol; a tuple marks a 64-bit integer."""
    if isinstance(value, (int, tuple)):
        return (5, varint(2 * value)) if isinstance(value, int) else (6, varint(2 * value[0]))
    if isinstance(value, str):
        return 8, varint(len(value)) + value.encode()
    if isinstance(value, list):
        return 9, bytes([len(value) << 4 | thrift(value[0])[0]]) + b"".join(thrift(v)[1] for v in value)
    return 12, b"".join(bytes([thrift(v)[0]]) + varint(2 * k) + thrift(v)[1] for k, v in value.items()) + b"\0"


def by_hand(path, schema, stored, size, codec=0, levels=3, values=4, rows=3):
    """Writes one page of a float column in a form that pyarrow does not write."""
    page = thrift({1: 0, 2: size, 3: len(stored), 5: {1: values, 2: 0, 3: levels, 4: levels}})[1] + stored
    chunk = {1: 4, 2: [0], 3: [e[4] for e in schema], 4: codec, 5: (values,), 6: (size,), 7: (len(page),), 9: (4,)}
    group = {1: [{2: (4,), 3: chunk}], 2: (size,), 3: (rows,)}
    footer = thrift({1: 1, 2: [{4: "root", 5: 1}] + schema, 3: (rows,), 4: [group]})[1]
    path.write_bytes(b"PAR1" + page + footer + struct.pack("<i", len(footer)) + b"PAR1")


def prefixed(runs):
    return struct.pack("<i", len(runs)) + runs


LIST = {3: 0, 4: "v", 5: 1, 6: 3}
BARE = [{1: 4, 3: 2, 4: "v"}]


def legacy(out):
    floats = struct.pack("<3f", 1, 2, 3)
    page = prefixed(b"\3\2") + prefixed(b"\3\x0b") + floats
    lz4 = pa.compress(page, "lz4_raw", asbytes=True)
    by_hand(out / "legacy-bare.parquet", BARE, page, len(page))
    by_hand(out / "legacy-two-levels.parquet", [LIST, {1: 4, 3: 2, 4: "array"}], page, len(page))
    by_hand(out / "legacy-bag.parquet", [LIST, {3: 2, 4: "bag", 5: 1}, {1: 4, 3: 0, 4: "array_element"}], page, len(page))
    by_hand(out / "legacy-hadoop-lz4.parquet", BARE, struct.pack(">2i", len(page), len(lz4)) + lz4, len(page), codec=5)
    by_hand(out / "legacy-unframed-lz4.parquet", BARE, lz4, len(page), codec=5)
    by_hand(out / "legacy-bit-packed.parquet", BARE, b"\x40\xd0" + floats, 14, levels=4)
    expect(out / "legacy.jsonl", pq.read_table(out / "legacy-two-levels.parquet").to_pylist())


def hostile(out):
    out.mkdir(exist_ok=True)
    for codec, number in {"snappy": 1, "gzip": 2, "brotli": 4, "zstd": 6, "lz4_raw": 7}.items():
        by_hand(out / f"overrun-{codec}.parquet", BARE, pa.compress(bytes(1 << 15), codec, asbytes=True), 24, number)
    by_hand(out / "huge-page.parquet", BARE, b"x", 2 ** 31 - 1, codec=6)
    count = 2 * 10 ** 9
    nulls = prefixed(b"\2\0" + varint(2 * count - 2) + b"\1") + prefixed(varint(2 * count) + b"\1")
    optional = [LIST, {3: 2, 4: "list", 5: 1}, {1: 4, 3: 1, 4: "element"}]
    by_hand(out / "huge-row.parquet", optional, nulls, len(nulls), values=count, rows=1)
    pq.write_table(pa.table({"v": [np.zeros(4_000_000, np.float32)]}), out / "huge-vector.parquet")
    pq.write_table(pa.table({"s": ["x" * 60000] * 1000}), out / "large-group.parquet", compression="zstd", use_dictionary=False)
    pq.write_table(pa.table({"s": pa.array([b"\xff"]).view(pa.string()), "raw": [b"\xff"]}), out / "not-utf8.parquet")


def main():
    full = len(sys.argv) > 1
    out = Path(sys.argv[1]) if full else Path(__file__).parent / "layouts"
    out.mkdir(exist_ok=True)
    rows = table(700 if full else 12)
    expect(out / "types.jsonl", rows.to_pylist())
    variants = (itertools.product(LAYOUTS, CODECS, ["1.0", "2.0"], [7, 1024]) if full
                else zip(LAYOUTS, CODECS, ["1.0", "2.0"] * 3, [7] * 6))
    for layout, codec, version, batch in variants:
        with pq.ParquetWriter(out / f"types-{layout}-{codec}-v{version[0]}-{batch}.parquet", rows.schema, compression=codec,
                              data_page_version=version, write_batch_size=batch, data_page_size=8 * batch,
                              write_statistics=full, store_schema=False, **LAYOUTS[layout]) as writer:
            for part in (rows[:1], rows[:0], rows[1:]):
                writer.write_table(part)
    expect(out / "vectors.jsonl", vectors().to_pylist())
    variants = (itertools.product(VECTOR_LAYOUTS, CODECS, ["1.0", "2.0"]) if full
                else zip(VECTOR_LAYOUTS, CODECS, ["1.0", "2.0"] * 2))
    for layout, codec, version in variants:
        pq.write_table(vectors(), out / f"vectors-{layout}-{codec}-v{version[0]}.parquet", compression=codec,
                       data_page_version=version, write_batch_size=30, data_page_size=1, write_statistics=False,
                       store_schema=False, **VECTOR_LAYOUTS[layout])
    legacy(out)
    if not full:
        hostile(out.parent / "hostile")


if __name__ == "__main__":
    main()
