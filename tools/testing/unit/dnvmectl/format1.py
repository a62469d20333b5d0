# SPDX-License-Identifier: Apache-2.0
"""The simulated nodes in tools/testing/fixtures/format-1, and the ways to open their state.

The released build and the current one run the same steps, so that their output can be compared.
"""

import json
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from sim_cluster import Node, wait_until

FIXTURES = Path(__file__).resolve().parents[2] / "fixtures/format-1"
# The etcd data and the contexts contain the address and the ports. No other test uses them.
ADDRESS = "127.94.0.1"
FIRST_PORT = 19419
# Late nodes and missing disks must not change the records.
CONFIG = """[store]
path = "{}/store.db"
[member]
replace_after_s = 0
[failover]
automatic = false
"""


@contextmanager
def reserved_ports() -> Iterator[None]:
    """Waits for other runs on this machine to release the ports of the fixture."""
    with socket.socket(socket.AF_UNIX) as reservation:
        def is_reserved() -> bool:
            try:
                reservation.bind("\0dnvme-test-format-1")
            except OSError:
                return False
            return True

        wait_until("no other test uses the ports of the fixture", is_reserved)
        yield


@contextmanager
def stopped_nodes(programs: Path, count: int, archive: Path | None = None) -> Iterator[list[Node]]:
    """Nodes in a temporary directory, into which the archive is unpacked. Its volumes are not
    converted, because that would change their members."""
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="dnvme-")))
        nodes = [Node(programs, directory, number + 1, ADDRESS, FIRST_PORT + 3 * number)
                 for number in range(count)]
        if archive:
            subprocess.run(["tar", "--no-same-owner", "-xf", archive, "-C", directory], check=True)
        for node in nodes:
            stack.callback(node.close)
            config = CONFIG.replace("[member]", "[member]\nconvert = false") if archive else CONFIG
            node.config.write_text(config.format(node.directory))
        yield nodes


def start(nodes: list[Node]) -> None:
    for node in nodes:
        node.start()


def beside(node: Node, name: str) -> Path:
    """A file of the fixture that belongs to no node."""
    return node.directory.parent / name


def expected(node: Node, scenario: str) -> Any:
    return json.loads(beside(node, "expected.json").read_text())[scenario]


def lose_store(node: Node) -> None:
    """Keeps the cluster key and the rollback guard, as the manual says."""
    shutil.rmtree(node.state, ignore_errors=True)
    for file in node.directory.glob("store.db*"):
        if file.suffix != ".seen":
            file.unlink()
    if (guard := node.directory / "etcd.seen").exists():
        shutil.copy(guard, node.directory / "store.db.seen")


def restore(node: Node) -> None:
    node.ctl(f"cluster restore {beside(node, 'current.backup')}")


def recover(node: Node) -> None:
    scans = sorted(node.directory.parent.glob("*.scan"))
    node.ctl(f"cluster recover --yes {' '.join(map(str, scans))}")


def credentials(node: Node) -> list[Any]:
    """The credentials except join tokens, which the cluster removes when they have expired."""
    return [one for one in node.json("credential list")["credentials"] if one["role"] != "join"]


def shown(node: Node) -> dict[str, Any]:
    """The JSON output of each query, by command."""
    output = {f"{noun} list": node.json(f"{noun} list")
              for noun in ("node", "disk", "volume", "snapshot", "host", "head")}
    output["failover list"] = [one for one in node.json("failover list")["failovers"]
                               if one["why"] == "requested"]
    if node.state.exists():
        output["credential list"] = credentials(node)
    commands = ["cluster show"]
    for view in output["host list"]["hosts"]:
        if view["host"]["name"].startswith("secret"):
            commands.append(f"host secret {view['host']['name']}")
    return output | {command: node.json(command) for command in commands}


def values(document: Any, path: str = "") -> dict[str, Any]:
    """Each scalar of a JSON document, and the length of each array, by path."""
    if not isinstance(document, (dict, list)):
        return {path: document}
    found = {f"{path}/length": len(document)} if isinstance(document, list) else {}
    for key, item in enumerate(document) if isinstance(document, list) else document.items():
        found |= values(item, f"{path}/{key}")
    return found


def is_kept(path: str, value: Any, found: dict[str, Any]) -> bool:
    """A restart or a recovery raises the epochs."""
    return path in found and bool(found[path] >= value if path.endswith("/epoch")
                                  else found[path] == value)
