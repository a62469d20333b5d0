# SPDX-License-Identifier: Apache-2.0
"""Installs the Python client in a temporary directory, as the packages do. Import it first."""

import atexit
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[4]
STAGE = Path(tempfile.mkdtemp(prefix="dnvme-client-"))
LIBRARY = STAGE / "lib"

atexit.register(shutil.rmtree, STAGE)
subprocess.run([ROOT / "tools/setup/install-dnvme", "python"], check=True, capture_output=True,
               env={**os.environ, "DESTDIR": str(STAGE), "PYTHON_LIB": "/lib"})
sys.path.insert(0, str(LIBRARY))
