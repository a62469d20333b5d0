# SPDX-License-Identifier: Apache-2.0
"""Module trees: the modules of a kernel, with those of dnvme in updates/. depmod runs outside the
guest, where it takes seconds instead of minutes."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Sequence

from rig.errors import RigError
from rig.kernels import Kernel
from rig.paths import MODULES_BUILD, SOURCE, cache_dir, cache_lock, remove_unused, hash_of


def own_modules(release: str) -> list[Path]:
    """The dnvme modules that were built for this release."""
    return sorted((MODULES_BUILD / release).glob("*.ko"))


def build_missing(kernel: Kernel) -> None:
    """Builds the dnvme modules for a kernel that has none yet."""
    if own_modules(kernel.release):
        return
    command = [*kernel.builder, "make", "-C", str(SOURCE / "kernel"), "modules",
               f"KDIR={kernel.build_dir}", "STRICT=1"]
    if subprocess.run(command, check=False).returncode != 0:
        raise RigError(f"the modules for {kernel.release} do not build: {' '.join(command)}")


def make(*arguments: str, builder: tuple[str, ...] = ()) -> None:
    """Builds modules. A warning is an error."""
    done = subprocess.run([*builder, "make", *arguments, "modules"], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)
    output = [line for line in done.stdout.splitlines() if not line.startswith("make")]
    if done.returncode != 0 or any("warning:" in line.lower() for line in output):
        raise RigError("the modules do not build without a warning:\n" + "\n".join(output))


def build_variant(kernel: Kernel, *variables: str, gcov: bool = False, kunit: bool = False,
                  protection: str = "") -> Path:
    """Builds the modules with line coverage, with the KUnit suites, or without a protection.
    `variables` are further NAME=VALUE arguments of make. Returns the directory of this build."""
    make("-C", str(SOURCE / "kernel"), f"KDIR={kernel.build_dir}", f"DNVME_BREAK={protection}",
         f"DNVME_KUNIT={'1' * kunit}", f"DNVME_GCOV={'1' * gcov}", "STRICT=1", *variables,
         builder=kernel.builder)
    variant = f"-break-{protection}" * bool(protection) + "-kunit" * kunit + "-gcov" * gcov
    return MODULES_BUILD / f"{kernel.release}{variant}"


def tree_for(kernel: Kernel) -> Path:
    """The directory for /lib/modules/<release> in a guest. It is cached by its contents."""
    own = own_modules(kernel.release)
    names = " ".join(ko.name for ko in own)
    key = hash_of(str(kernel.modules), names, *(ko.read_bytes() for ko in own))
    tree = cache_dir() / "modules" / f"{kernel.release}-{key}"
    with cache_lock("modules"):
        if not tree.exists():
            remove_unused(tree.parent)
            make_tree(kernel, own, tree)
        os.utime(tree)
    return tree


def make_tree(kernel: Kernel, own: list[Path], tree: Path) -> None:
    """Links the kernel's modules, copies those of dnvme, and runs depmod. The copies allow a
    rebuild while a guest runs."""
    tree.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=tree.parent, prefix=".new-") as base:
        new = Path(base) / "lib" / "modules" / kernel.release
        (new / "updates").mkdir(parents=True)
        (new / "kernel").symlink_to(kernel.modules / "kernel")
        for index in kernel.modules.glob("modules.*"):
            shutil.copy2(index, new)
        for ko in own:
            shutil.copy2(ko, new / "updates")
        subprocess.run(["depmod", "-b", base, kernel.release], check=True)
        new.rename(tree)


def closure(tree: Path, names: list[str], optional: Sequence[str] = ()) -> list[Path]:
    """The files of the named modules and of their dependencies, in load order. Omits built-in
    modules, and optional modules that the kernel does not have."""
    needs = read_dependencies(tree)
    by_name = {module_name(path): path for path in needs}
    built_in = {module_name(line) for line in (tree / "modules.builtin").read_text().split()}
    order: list[str] = []
    for name in [*names, *optional]:
        if name in by_name:
            # modules.dep lists the dependencies in reverse load order.
            order += [*reversed(needs[by_name[name]]), by_name[name]]
        elif name not in built_in and name not in optional:
            raise RigError(f"{tree}: no module {name}")
    return [tree / path for path in dict.fromkeys(order)]


def read_dependencies(tree: Path) -> dict[str, list[str]]:
    """Maps the file of each module to the files of its dependencies."""
    needs = {}
    for line in (tree / "modules.dep").read_text(encoding="ascii").splitlines():
        path, _, rest = line.partition(":")
        needs[path] = rest.split()
    return needs


def module_name(path: str) -> str:
    """The name the kernel gives to a module file."""
    return path.rsplit("/", 1)[-1].split(".ko")[0].replace("-", "_")
