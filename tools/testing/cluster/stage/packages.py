# SPDX-License-Identifier: Apache-2.0
"""Two releases of the Debian packages, and guests that have nothing of dnvme but these.

The guests have no network. Their root is that of this machine, so the dependencies are installed
already, and a small package links to the kernel headers in the cache. DKMS builds the modules in
the guest. An emulated compiler would need most of an hour, so the same builds first run on this
machine, at the same paths, and fill a ccache.
"""

from __future__ import annotations

import contextlib
import os
import shlex
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Iterator

from rig import Machine, kernels, modules
from rig.paths import cache_dir, cache_lock

from stage import SOURCE
from stage.node import BIN

MODULES = ("dm-dnvme", "nvme-mpath-ext", "nvmet-mpath-ext")
# DKMS runs depmod a dozen times, which takes minutes with all modules of a kernel.
KERNEL_MODULES = ("drivers/md/*", "drivers/nvme/*", "fs/ext4/*", "crypto/crc*",
                  "net/ipv4/tcp_diag*")
CCACHE_CONFIG = "max_size = 200M\nsloppiness = locale,include_file_mtime,include_file_ctime\n"

BUILD = """
git -C "$SOURCE" ls-files -z --cached --others --exclude-standard \\
    Makefile VERSION clients debian dist include kernel tools/setup user/proto Documentation/man |
    tar -c -C "$SOURCE" --null --ignore-failed-read -T - | tar -x
sed -i "s/^[0-9].*/$VERSION/" VERSION
sed -i "1s/(.*)/($VERSION)/" debian/changelog
DEB_BUILD_OPTIONS=noautodbgsym DPKG_DEB_COMPRESSOR_LEVEL=0 make deb
for module in $MODULES; do
    dpkg-deb --extract build/packages/"$module"-dkms_*.deb unpacked
    mok_signing_key=$PWD/key mok_certificate=$PWD/certificate PATH=/usr/lib/ccache:$PATH \\
        dkms build "$module/$VERSION" -k "$RELEASE" --kernelsourcedir "$KDIR" \\
        --dkmstree "$WORK/dkms" --sourcetree "$PWD/unpacked/usr/src"
    rm -r "$WORK/dkms/$module"
done
mkdir -p "$DIRECTORY/build/packages"
mv build/packages/*.deb "$DIRECTORY/build/packages"
"""
HEADERS = """
mkdir -p DEBIAN "lib/modules/$RELEASE"
ln -s "$KDIR" "lib/modules/$RELEASE/build"
printf '%s\\n' 'Package: linux-headers-amd64' 'Version: 1' 'Architecture: all' \\
    'Maintainer: test' 'Description: the headers in the cache' >DEBIAN/control
dpkg-deb --root-owner-group --build . "$WORK/headers.deb"
"""
GUEST = """
set -e
mount -t tmpfs hidden "$DNVME_SRC"
rm -rf /etc/apt/sources.list* /var/lib/apt/lists/* /etc/apt/apt.conf.d/* /var/lib/man-db/auto-update
cat >/etc/apt/apt.conf <<END
APT::Get::Assume-Yes "true";
DPkg::Path "/usr/lib/ccache:/usr/sbin:/usr/bin:/sbin:/bin";
END
rm -rf /var/lib/dkms
ln -s {work}/dkms /var/lib/dkms
echo dkms_tree={work}/dkms >>/etc/dkms/framework.conf
mount --bind {work}/lib/modules/{release} /lib/modules/{release}
echo /sbin/modprobe >/proc/sys/kernel/modprobe
[ ! -d /run/systemd/system ] || dpkg --install {work}/headers.deb
"""


@dataclass(frozen=True)
class Release:
    """The packages of one version, in build/packages below the directory."""

    version: str
    directory: Path


def run(script: str, work: Path, variables: dict[str, str]) -> None:
    """Runs the script in an empty directory."""
    directory = work / "tmp"
    directory.mkdir()
    subprocess.run(["bash", "-euo", "pipefail", "-c", script], cwd=directory, check=True,
                   env={**os.environ, **variables, "WORK": str(work)})
    shutil.rmtree(directory)


def make_module_tree(kernel: kernels.Kernel, work: Path) -> None:
    """Copies the kernel's modules that a node and a host need, and none of dnvme."""
    tree = modules.tree_for(kernel)
    target = work / "lib/modules" / kernel.release
    names = [modules.module_name(path) for path in modules.read_dependencies(tree)
             if any(parent.match(pattern) for pattern in KERNEL_MODULES
                    for parent in (Path(path), Path(path).parent))]
    for path in [*modules.closure(tree, names), *kernel.modules.glob("modules.*")]:
        copy = target / path.relative_to(tree if path.is_relative_to(tree) else kernel.modules)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, copy)
    subprocess.run(["depmod", "-b", work, kernel.release], check=True)


def ccache_dir() -> Path:
    return cache_dir() / "installation-ccache"


@contextlib.contextmanager
def releases(kernel_name: str) -> Iterator[list[Release]]:
    """Builds this source tree with its own version and with a higher one."""
    kernel = kernels.find(kernel_name)
    version = (SOURCE / "VERSION").read_text(encoding="ascii").split()[-1]
    work = cache_dir() / "installation"
    both = [Release(each, work / each) for each in (version, f"{version}.1")]
    variables = {"SOURCE": str(SOURCE), "DNVME_PROGRAMS": str(SOURCE / BIN),
                 "MODULES": shlex.join(MODULES), "RELEASE": kernel.release,
                 "KDIR": str(kernel.build_dir), "CCACHE_DIR": str(ccache_dir())}
    with cache_lock("installation"):
        shutil.rmtree(work, ignore_errors=True)
        try:
            (work / "dkms").mkdir(parents=True)
            ccache_dir().mkdir(exist_ok=True)
            (ccache_dir() / "ccache.conf").write_text(CCACHE_CONFIG, encoding="ascii")
            make_module_tree(kernel, work)
            run(HEADERS, work, variables)
            for each in both:
                run(BUILD, work,
                    {**variables, "VERSION": each.version, "DIRECTORY": str(each.directory)})
            yield both
        finally:
            shutil.rmtree(work)


def prepare_guest(machine: Machine, release: Release) -> None:
    """Hides the source tree and the modules that were built in it, and configures apt."""
    machine.run(GUEST.format(work=release.directory.parent, release=machine.kernel.release))
    machine.env.update(CCACHE_DIR=str(ccache_dir()), DEBIAN_FRONTEND="noninteractive")
