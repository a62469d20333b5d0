#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A test agent for /dev/nvmet-mpath-ext.

agent.py serve [FIELD=VALUE]...        answer every command: status, state, retry, epoch, delay
                                       (seconds), count (exit after that many commands)
agent.py write HEX                     write these bytes; prints the error, if any
agent.py open                          just open the device, and wait
agent.py fork DISK                     a child serves, and a second thread reads the disk

All verbs except write print "ready" after they have opened the device. serve prints one line for
each command that it receives, and "late" if the command is no longer waiting for the answer.
"""
import errno
import mmap
import os
import struct
import sys
import threading
import time

DEVICE = "/dev/nvmet-mpath-ext"
VERSION = 1
COMMAND = struct.Struct("=IIQQIIHB5x224s224s")
ANSWER = struct.Struct("=IIQQHBB4x")


def text_of(raw: bytes) -> str:
    return raw.split(b"\0")[0].decode()


def serve(fd: int, wanted: dict[str, int]) -> None:
    for _ in range(wanted.get("count", sys.maxsize)):
        raw = os.read(fd, COMMAND.size)
        _, _, ident, epoch, nsid, flags, cntlid, action, subsys, host = COMMAND.unpack(raw)
        print(nsid, action, flags, epoch, cntlid, text_of(subsys), text_of(host), flush=True)
        time.sleep(wanted.get("delay", 0))
        try:
            os.write(fd, ANSWER.pack(VERSION, ANSWER.size, ident, wanted.get("epoch", 0),
                                     wanted.get("status", 0), wanted.get("state", 3),
                                     wanted.get("retry", 0)))
        except FileNotFoundError:
            print("late", flush=True)


def read_directly(disk: str) -> None:
    os.readv(os.open(disk, os.O_RDONLY | os.O_DIRECT), [mmap.mmap(-1, mmap.PAGESIZE)])


def main() -> None:
    verb, *words = sys.argv[1:]
    try:
        fd = os.open(DEVICE, os.O_RDWR)
        if verb != "write":
            print("ready", flush=True)
        if verb == "write":
            os.write(fd, bytes.fromhex(words[0]))
        elif verb == "fork" and os.fork() == 0:
            serve(fd, {})
        elif verb in ("open", "fork"):
            for disk in words:
                threading.Thread(target=read_directly, args=(disk,)).start()
            time.sleep(3600)
        else:
            pairs = {key: int(value, 0) for key, value in (word.split("=") for word in words)}
            serve(fd, pairs)
    except OSError as error:
        sys.exit(errno.errorcode[error.errno or 0])


if __name__ == "__main__":
    main()
