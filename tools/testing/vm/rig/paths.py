# SPDX-License-Identifier: Apache-2.0
"""The paths of the source tree and the cache, and helpers for cache entries."""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import os
import shutil
import time
from pathlib import Path
from typing import Iterator

VM_DIR = Path(__file__).resolve().parent.parent
SOURCE = VM_DIR.parent.parent.parent
GUEST_DIR = VM_DIR / "guest"
MODULES_BUILD = SOURCE / "build" / "modules"
KEEP_SECONDS = 3 * 24 * 3600

# Only root has depmod and mkfs in its default path.
os.environ["PATH"] = f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/sbin"


def cache_dir() -> Path:
    """The cache, which is outside the source tree. All its contents can be regenerated."""
    base = os.environ.get("XDG_CACHE_HOME") or str(Path.home() / ".cache")
    path = Path(os.environ.get("DNVME_CACHE") or os.path.join(base, "dnvme"))
    path.mkdir(parents=True, exist_ok=True)
    return path.resolve()


@contextlib.contextmanager
def cache_lock(name: str) -> Iterator[None]:
    """Serializes the processes that fill the same part of the cache."""
    with open(cache_dir() / f"{name}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def remove_unused(folder: Path) -> None:
    """Removes the entries that have not been used for KEEP_SECONDS, because each build adds new
    ones. The caller must hold the cache lock of the folder."""
    for entry in folder.glob("*"):
        if time.time() - entry.stat().st_mtime <= KEEP_SECONDS:
            continue
        if entry.is_dir():
            shutil.rmtree(entry, ignore_errors=True)
        else:
            entry.unlink()


def hash_of(*parts: bytes | str) -> str:
    """A short key for a cache entry that depends on all the parts."""
    digest = hashlib.sha256()
    for part in parts:
        data = part.encode() if isinstance(part, str) else part
        digest.update(len(data).to_bytes(8, "big"))
        digest.update(data)
    return digest.hexdigest()[:16]
