"""Decodes the error detail conch.v1.Failure, which is protobuf even in JSON."""

from __future__ import annotations

import base64
from collections.abc import Iterator

NAME, OUTCOME = 1, 5  # the numbers of fields in failure.proto

_VARINT, _BYTES = 0, 2
_FIXED_SIZES = {1: 8, 5: 4}  # by wire type


def strings(value: str) -> dict[int, str]:
    """Return the string fields of a message in Base64 by number. Raise ValueError if damaged."""
    data = iter(base64.b64decode(value + "==", altchars="-_"))  # Connect omits the padding.
    fields = {}
    for first in data:
        number, wire_type = divmod(_varint(first, data), 8)
        if wire_type == _BYTES:
            size = _varint(_take(data, 1)[0], data)
            fields[number] = _take(data, size).decode(errors="replace")
        elif wire_type == _VARINT:
            _varint(_take(data, 1)[0], data)
        elif wire_type in _FIXED_SIZES:
            _take(data, _FIXED_SIZES[wire_type])
        else:
            raise ValueError(f"the error detail has the unknown wire type {wire_type}")
    return fields


def _varint(byte: int, data: Iterator[int]) -> int:
    number, shift = byte & 0x7F, 7
    while byte & 0x80:
        byte = _take(data, 1)[0]
        number, shift = number | (byte & 0x7F) << shift, shift + 7
    return number


def _take(data: Iterator[int], size: int) -> bytes:
    taken = bytes(byte for _, byte in zip(range(size), data))
    if len(taken) < size:
        raise ValueError("the error detail is cut off")
    return taken
