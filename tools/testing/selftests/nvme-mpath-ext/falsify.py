#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Prints a copy of a BTF file in which one member of a structure is altered.

falsify.py [BASE,...,]FILE STRUCT.MEMBER moved|nameless|void

FILE is BTF, split from BASE if that is given. A member is moved by 4 bytes, loses its name, or gets
the type void.
"""
import struct
import sys
from pathlib import Path

HEADER = struct.Struct("=4x5I")
# The layout of both a type (name, kind and member count, size) and a member (name, type, offset).
RECORD = struct.Struct("=3I")
KIND_STRUCT = 4


def main() -> None:
    files, field, change = sys.argv[1:]
    strings = b""
    names = files.split(",")
    for name in dict.fromkeys((names[0], names[-1])):
        data = bytearray(Path(name).read_bytes())
        begin, types_at, types_size, strings_at, strings_size = HEADER.unpack_from(data)
        strings += data[begin + strings_at:][:strings_size]
    structure, member = (f"{name}\0".encode() for name in field.split("."))
    # Try every word as the start of a type, which avoids parsing the lengths of all kinds of type.
    for at in range(begin + types_at, begin + types_at + types_size, 4):
        called, info, _ = RECORD.unpack_from(data, at)
        if info >> 24 & 0x1F != KIND_STRUCT or not strings.startswith(structure, called):
            continue
        for place in range(at + RECORD.size, at + RECORD.size * (1 + info % 0x10000), RECORD.size):
            called, kind, bits = RECORD.unpack_from(data, place)
            if strings.startswith(member, called):
                changed = {"moved": (called, kind, bits + 4 * 8), "nameless": (0, kind, bits),
                           "void": (called, 0, bits)}
                RECORD.pack_into(data, place, *changed[change])
                sys.stdout.buffer.write(data)
                return
    sys.exit(f"no {field} in {files}")


if __name__ == "__main__":
    main()
