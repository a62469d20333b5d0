#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the events of the cluster as they occur. A new run continues where the last one ended.

    log_events.py TOKEN-FILE
"""

import sys
from pathlib import Path

import dnvme


def follow(client: dnvme.Client, token_file: Path) -> None:
    for event in client.events(token_file.read_text() if token_file.exists() else ""):
        print(event.noun, event.name, event.what, flush=True)
        token_file.write_text(event.resume_token)


def main(token_file: Path) -> None:
    with dnvme.Client() as client:
        while True:
            try:
                follow(client, token_file)
            except dnvme.OutOfRange:
                print("some events are missing", flush=True)
                token_file.unlink()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
