# SPDX-License-Identifier: Apache-2.0
"""The kernels that guests boot: Debian's stock kernels and self-built ones.

A stock kernel has the release of the fetched headers, so that modules built here load in it. Its
package is unpacked into the cache and never installed.
"""

from __future__ import annotations

import functools
import subprocess
import tempfile
from dataclasses import dataclass, replace
from pathlib import Path

from rig import kbuild, vmlinux
from rig.errors import RigError
from rig.paths import SOURCE, cache_dir, cache_lock, hash_of

# The guests of these kernels run this machine's user space.
NATIVE = ("6.1", "6.12")
# The guests of these run Debian 13's, and their modules are built there.
DEBIAN13 = ("trixie", "backports")
# Its guests are emulated and run Debian 13's arm64 user space. Its modules are cross-compiled.
ARM64 = "arm64"
STOCK = (*NATIVE, *DEBIAN13, ARM64)
SETUP = SOURCE / "tools" / "setup"

# Without these a self-built kernel, which lacks most drivers, spends half a minute on ACPI.
BUILT_ARGUMENTS = ("pci=noacpi", "acpi=noirq")

# Guests have no hardware for these drivers, which make up most of the package.
UNUSED = (
    "drivers/bluetooth", "drivers/gpu", "drivers/hid", "drivers/iio", "drivers/input",
    "drivers/isdn", "drivers/media", "drivers/net/can", "drivers/net/ethernet",
    "drivers/net/wireless", "drivers/platform", "drivers/staging", "drivers/thunderbolt",
    "drivers/usb", "net/bluetooth", "net/mac80211", "net/wireless", "sound",
)


@dataclass(frozen=True)
class Kernel:
    """A bootable kernel: an ELF image, its modules, and its build directory.

    If `root` is set, guests use that directory as their root instead of this machine's, and
    `programs` contains the programs that were built for it. `builder` is the prefix of commands
    that build modules.
    """

    name: str
    release: str
    image: Path
    modules: Path
    build_dir: Path
    arguments: tuple[str, ...] = ()
    root: Path | None = None
    programs: Path | None = None
    builder: tuple[str, ...] = ()

    @property
    def is_arm64(self) -> bool:
        """Whether its guests are arm64 machines rather than x86-64 ones."""
        return self.name == ARM64


def run_setup(script: str, *arguments: str, directory: Path | None = None) -> str:
    """The output of a script of tools/setup."""
    done = subprocess.run([str(SETUP / script), *arguments], cwd=directory,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise RigError(f"{script} {' '.join(arguments)}: {done.stderr.strip()}")
    return done.stdout.strip()


def ask_setup(question: str, name: str) -> str:
    """The release, version or kdir of a stock kernel."""
    return run_setup("stock-kernel", question, name)


def unpack(debs: list[Path], release: str, target: Path) -> None:
    """Unpacks the image and the modules from the packages of a kernel. Also decompresses the
    modules, which would be slow in an emulated guest."""
    excludes = [f"--exclude=lib/modules/{release}/kernel/{unused}" for unused in UNUSED]
    for deb in debs:
        with subprocess.Popen(["dpkg-deb", "--fsys-tarfile", deb], stdout=subprocess.PIPE) as tar:
            subprocess.run(["tar", "-x", "-C", target, *excludes], stdin=tar.stdout, check=True)
        if tar.returncode != 0:
            raise RigError(f"dpkg-deb cannot read {deb}")
    if not (target / "lib").exists():
        (target / "lib").symlink_to("usr/lib")
    subprocess.run(f"find '{target}' -name '*.ko.xz' -print0 | xargs -0r -n 64 -P 2 xz -d",
                   shell=True, check=True)
    # The image is in /boot, or beside the modules in newer packages.
    vmlinux.extract(next(target.rglob("vmlinuz*")), target / "vmlinux")


def fetch_stock(name: str) -> Kernel:
    """The stock kernel with this short name. Downloads it unless it is cached."""
    release = ask_setup("release", name)
    version = ask_setup("version", name)
    entry = cache_dir() / "kernels" / f"{release}-{hash_of(version, *UNUSED)}"
    with cache_lock("kernels"):
        if not entry.exists():
            fill_entry(name, release, entry)
    kernel = Kernel(name, release, entry / "vmlinux", entry / "lib" / "modules" / release,
                    Path(ask_setup("kdir", name)))
    if name in NATIVE:
        return kernel
    if kernel.is_arm64:
        return replace(kernel, root=Path(run_setup("debian13", "arm64", "path")),
                       programs=SOURCE / "build" / "user-arm64" / "bin",
                       builder=(str(SETUP / "debian13"), "cross-arm64", "run"))
    return replace(kernel, root=Path(run_setup("debian13", "path")),
                   programs=SOURCE / "build" / "user-debian13" / "bin",
                   builder=(str(SETUP / "debian13"), "run"))


def fill_entry(name: str, release: str, entry: Path) -> None:
    """Creates a cache entry atomically."""
    entry.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=entry.parent, prefix=".new-") as new:
        run_setup("stock-kernel", "image", name, directory=Path(new))
        tree = Path(new) / "tree"
        tree.mkdir()
        unpack(sorted(Path(new).glob("*.deb")), release, tree)
        tree.rename(entry)


def load_built(name: str, directory: Path) -> Kernel:
    """Loads a kernel from a directory that kernel-build has created."""
    types = {module: kbuild.types_file(directory, module) for module in kbuild.TYPES}
    if not all(file.exists() for file in types.values()):
        raise RigError(f"no kernel in {directory}: 'dnvme-vm kernel-build {name}' makes it")
    release = (directory / "release").read_text(encoding="ascii").strip()
    arguments = (*BUILT_ARGUMENTS, *(f"{module}.btf={file}" for module, file in types.items()))
    return Kernel(name, release, directory / "vmlinux", directory / "lib" / "modules" / release,
                  directory / "build", arguments)


@functools.cache
def find(name: str) -> Kernel:
    """A kernel by short name (6.1), by the name of a self-built one (debug), or by path."""
    if name in STOCK:
        return fetch_stock(name)
    if "/" in name:
        directory = Path(name).resolve()
        return load_built(directory.name, directory)
    if name in kbuild.names():
        return load_built(name, kbuild.entry(name))
    raise RigError(f"no kernel is called '{name}': choose from "
                   f"{', '.join([*STOCK, *kbuild.names()])}, or give a path")
