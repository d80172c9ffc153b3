"""XXH3_64 with seed 0, for short inputs (https://github.com/Cyan4973/xxHash, ``xxhash.h``)."""

from __future__ import annotations

MASK = (1 << 64) - 1

_P32 = (0x9E3779B1, 0x85EBCA77, 0xC2B2AE3D)
_P64 = (
    0x9E3779B185EBCA87,
    0xC2B2AE3D27D4EB4F,
    0x165667B19E3779F9,
    0x85EBCA77C2B2AE63,
    0x27D4EB2F165667C5,
)
_SECRET = bytes.fromhex(
    "b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221"
    "b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8"
    "a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb"
    "170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e"
)
_STRIPE = 64


def xxh3(data: bytes) -> int:
    """Return the hash of 1 to 1,024 bytes."""
    size = len(data)
    if size <= 3:
        return _of_up_to_3(data)
    if size <= 8:
        return _of_up_to_8(data)
    if size <= 16:
        return _of_up_to_16(data)
    return _of_up_to_240(data) if size <= 240 else _of_more(data)


def rotate(n: int, bits: int) -> int:
    """Rotate 64 bits to the left."""
    return (n << bits | n >> (64 - bits)) & MASK


def _at(data: bytes, offset: int, size: int = 8) -> int:
    return int.from_bytes(data[offset : offset + size], "little")


def _secret(offset: int) -> int:
    return _at(_SECRET, offset)


def _fold(a: int, b: int) -> int:
    product = a * b
    return (product & MASK) ^ (product >> 64)


def _avalanche(n: int) -> int:
    n &= MASK
    n = (n ^ n >> 37) * 0x165667919E3779F9 & MASK
    return n ^ n >> 32


def _of_up_to_3(data: bytes) -> int:
    n = data[0] << 16 | data[len(data) >> 1] << 24 | data[-1] | len(data) << 8
    n ^= _at(_SECRET, 0, 4) ^ _at(_SECRET, 4, 4)
    n = (n ^ n >> 33) * _P64[1] & MASK
    n = (n ^ n >> 29) * _P64[2] & MASK
    return n ^ n >> 32


def _of_up_to_8(data: bytes) -> int:
    n = (_at(data, len(data) - 4, 4) + (_at(data, 0, 4) << 32)) ^ _secret(8) ^ _secret(16)
    n ^= rotate(n, 49) ^ rotate(n, 24)
    n = n * 0x9FB21C651E98DF25 & MASK
    n = (n ^ ((n >> 35) + len(data))) * 0x9FB21C651E98DF25 & MASK
    return n ^ n >> 28


def _of_up_to_16(data: bytes) -> int:
    first = _at(data, 0) ^ _secret(24) ^ _secret(32)
    last = _at(data, len(data) - 8) ^ _secret(40) ^ _secret(48)
    swapped = int.from_bytes(first.to_bytes(8, "little"), "big")
    return _avalanche(len(data) + swapped + last + _fold(first, last))


def _mix(data: bytes, offset: int, at: int) -> int:
    return _fold(_at(data, offset) ^ _secret(at), _at(data, offset + 8) ^ _secret(at + 8))


def _of_up_to_240(data: bytes) -> int:
    size = len(data)
    total = size * _P64[0]
    if size <= 128:
        for i in range((size + 31) // 32):
            total += _mix(data, 16 * i, 32 * i) + _mix(data, size - 16 * (i + 1), 32 * i + 16)
        return _avalanche(total)
    total = _avalanche(total + sum(_mix(data, 16 * i, 16 * i) for i in range(8)))
    total += sum(_mix(data, 16 * i, 16 * (i - 8) + 3) for i in range(8, size // 16))
    return _avalanche(total + _mix(data, size - 16, 119))


def _of_more(data: bytes) -> int:
    size = len(data)
    sums = [_P32[2], _P64[0], _P64[1], _P64[2], _P64[3], _P32[1], _P64[4], _P32[0]]
    stripes = [(_STRIPE * i, 8 * i) for i in range((size - 1) // _STRIPE)]
    for offset, at in (*stripes, (size - _STRIPE, len(_SECRET) - _STRIPE - 7)):
        for i in range(8):
            value = _at(data, offset + 8 * i)
            key = value ^ _secret(at + 8 * i)
            sums[i ^ 1] = (sums[i ^ 1] + value) & MASK
            sums[i] = (sums[i] + (key & 0xFFFFFFFF) * (key >> 32)) & MASK
    total = size * _P64[0]
    for i in range(0, 8, 2):
        total += _fold(sums[i] ^ _secret(11 + 8 * i), sums[i + 1] ^ _secret(19 + 8 * i))
    return _avalanche(total)
