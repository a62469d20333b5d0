# SPDX-License-Identifier: Apache-2.0
"""Replays scripts of commands against a private `dnvmed --sim`.

A script contains commands and their expected output. A shell runs each line "$ dnvmectl ...". The
following lines are its standard output ("> "), standard error ("! ") and non-zero exit code
("= 2"). All other lines are comments. Values that vary between runs are normalised: UUIDs, serial
numbers, times, revisions, the IDs of retained volumes and keys, secrets, the directory and
the version.
"""

import json
import re
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

START_TIMEOUT_S = 60
STOP_TIMEOUT_S = 60
COMMAND_TIMEOUT_S = 300
MEASURE_TIMEOUT_S = 30

UUID = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}")
SERIAL = re.compile(r"(?<=serial number )[0-9a-f]{20}")
RETAINED = re.compile(r"(?<=~)[0-9a-f]{8}\b")
DATE = re.compile(r"\b20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ")
TIME = re.compile(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC")
REVISION = re.compile(r'(\brevision"?:? +)\d+')
SECONDS = re.compile(r'(?<="(?:since|ended)_unix_s": )\d+|(?<="key_created_unix_s": )\d+|'
                     r'(?<="next_unix_s": )\d+')
MARKER = re.compile(r"(?<=lost_marker )[0-9a-f]{32}")
KEY_ID = re.compile(r"(?m)(\bkey\b.*?|(?:key|secret)_id\": \")\b[0-9a-f]{16}\b")
SECRET = re.compile(r"(?:(?<=DHHC-1:00:)|(?<=NVMeTLSkey-1:01:))[A-Za-z0-9+/]{48}(?=:)")
VERSION = re.compile(r"(?<![\d.])\d+\.\d+\.\d+(?![\d.])")
SHOWS_SPACE = re.compile(r"disk (list|show)|volume show|metrics|json volume")
EXPECTATION = ("> ", ">", "! ", "!", "= ")


class Normaliser:
    """Replaces values that vary between runs. The first UUID becomes ...01, the second ...02.
    UUIDs keep their length, so that columns stay aligned."""

    def __init__(self, directory: str) -> None:
        self.directory = directory
        self.uuids: dict[str, str] = {}

    def number_uuid(self, match: re.Match[str]) -> str:
        number = f"00000000-0000-0000-0000-{len(self.uuids) + 1:012}"
        return self.uuids.setdefault(match.group(0), number)

    def __call__(self, text: str) -> str:
        text = text.replace(self.directory, "DIR")
        text = UUID.sub(self.number_uuid, text)
        text = SERIAL.sub("0" * 20, text)
        text = MARKER.sub("0" * 32, text)
        text = RETAINED.sub("5d41c0a7", text)
        text = KEY_ID.sub(r"\g<1>3f9a61c07be2d845", text)
        text = SECRET.sub("...", text)
        text = DATE.sub("2026-01-31T23:59:59Z", text)
        text = REVISION.sub(r"\g<1>12", text)
        text = SECONDS.sub("0", TIME.sub("TIME", text))
        return VERSION.sub("VERSION", text)


def listens(path: Path) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        return path.exists() and not probe.connect_ex(str(path))


def wait_until_up(daemon: subprocess.Popen[bytes], path: Path, log: Path) -> None:
    deadline = time.monotonic() + START_TIMEOUT_S
    while not listens(path):
        if daemon.poll() is not None or time.monotonic() > deadline:
            raise RuntimeError(f"dnvmed does not listen on {path}; its log:\n{log.read_text()}")
        time.sleep(0.02)


@contextmanager
def simulated_daemon(binary: Path, directory: Path) -> Iterator[None]:
    """Runs a daemon on directory/socket, and checks that it exits cleanly on SIGTERM."""
    path, log = directory / "socket", directory / "log"
    with open(log, "wb") as output:
        command = [str(binary), "--sim", "--socket", str(path), "--node", "n1"]
        daemon = subprocess.Popen(command, stdout=output, stderr=output, cwd=directory)
    try:
        wait_until_up(daemon, path, log)
        yield
        daemon.terminate()
        if daemon.wait(STOP_TIMEOUT_S) != 0:
            raise RuntimeError(f"dnvmed ended with {daemon.returncode}:\n{log.read_text()}")
    finally:
        daemon.kill()
        daemon.wait()


def marked(mark: str, text: str) -> list[str]:
    return [f"{mark} {line}".rstrip() for line in text.splitlines()]


def wait_until_measured(environment: dict[str, str]) -> None:
    """The daemon measures used space in the background, so a new volume may not have it yet."""
    deadline = time.monotonic() + MEASURE_TIMEOUT_S
    while time.monotonic() < deadline:
        done = subprocess.run(["dnvmectl", "-o", "json", "volume", "list"], env=environment,
                              capture_output=True, timeout=COMMAND_TIMEOUT_S, check=False)
        if done.returncode != 0 or all("used_bytes" in view and "used_bytes" in view["pool_space"]
                                       for view in json.loads(done.stdout)["volumes"]):
            return
        time.sleep(0.02)


def run_command(command: str, environment: dict[str, str],
                normalise: Callable[[str], str]) -> list[str]:
    """Runs one command line; returns its result as script lines."""
    if SHOWS_SPACE.search(command):
        wait_until_measured(environment)
    done = subprocess.run(["/bin/bash", "-c", command], env=environment, text=True,
                          capture_output=True, stdin=subprocess.DEVNULL, cwd=environment["DIR"],
                          timeout=COMMAND_TIMEOUT_S, check=False)
    said = marked(">", normalise(done.stdout)) + marked("!", normalise(done.stderr))
    return said + ([f"= {done.returncode}"] if done.returncode else [])


def replay(script: str, environment: dict[str, str], normalise: Callable[[str], str]) -> str:
    """Returns the script with the actual output in place of the expected output."""
    lines = []
    for line in script.splitlines():
        if line.startswith("$ "):
            lines.append(line)
            lines += run_command(line[2:], environment, normalise)
        elif not line.startswith(EXPECTATION):
            lines.append(line)
    return "\n".join(lines) + "\n"


def replay_on_daemon(script: str, bin_directory: Path) -> str:
    with tempfile.TemporaryDirectory(prefix="dnvmectl-") as name:
        environment = {"PATH": f"{bin_directory}:/usr/bin:/bin", "LC_ALL": "C.UTF-8",
                       "DNVME_SOCKET": f"{name}/socket", "DIR": name}
        with simulated_daemon(bin_directory / "dnvmed", Path(name)):
            return replay(script, environment, Normaliser(name))
