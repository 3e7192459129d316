"""As much of protobuf as the package needs beside JSON."""

from __future__ import annotations

from collections.abc import Iterator

_VARINT, _BYTES = 0, 2
_FIXED_SIZES = {1: 8, 5: 4}  # by wire type


class Fields:
    """The fields of a message, by number. A damaged message raises ValueError."""

    def __init__(self, message: bytes):
        self._numbers: dict[int, int] = {}
        self._bytes: dict[int, bytes] = {}
        data = iter(message)
        for first in data:
            field, wire_type = divmod(_varint(first, data), 8)
            if wire_type == _BYTES:
                self._bytes[field] = _take(data, _varint(_take(data, 1)[0], data))
            elif wire_type == _VARINT:
                self._numbers[field] = _varint(_take(data, 1)[0], data)
            elif wire_type in _FIXED_SIZES:
                _take(data, _FIXED_SIZES[wire_type])
            else:
                raise ValueError(f"the message has the unknown wire type {wire_type}")

    def number(self, field: int) -> int:
        """Return an unsigned integer, or 0 if it is absent."""
        return self._numbers.get(field, 0)

    def text(self, field: int) -> str:
        """Return a string, or "" if it is absent."""
        return self._bytes.get(field, b"").decode(errors="replace")

    def message(self, field: int) -> Fields | None:
        """Return a nested message, or None if it is absent."""
        return Fields(self._bytes[field]) if field in self._bytes else None


def encode(fields: dict[int, int | bytes]) -> bytes:
    """Return a message of unsigned integers, strings and nested messages."""
    message = b""
    for field, value in fields.items():
        if isinstance(value, int):
            message += _encode_varint(8 * field + _VARINT) + _encode_varint(value)
        else:
            message += _encode_varint(8 * field + _BYTES) + _encode_varint(len(value)) + value
    return message


def _encode_varint(number: int) -> bytes:
    rest, low = divmod(number, 0x80)
    return bytes([low | 0x80]) + _encode_varint(rest) if rest else bytes([low])


def _varint(byte: int, data: Iterator[int]) -> int:
    number, shift = byte & 0x7F, 7
    while byte & 0x80:
        if shift > 63:
            raise ValueError("a number has more than 64 bits")
        byte = _take(data, 1)[0]
        number, shift = number | (byte & 0x7F) << shift, shift + 7
    return number


def _take(data: Iterator[int], size: int) -> bytes:
    taken = bytes(byte for _, byte in zip(range(size), data))
    if len(taken) < size:
        raise ValueError("the message is cut off")
    return taken
