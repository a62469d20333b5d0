# SPDX-License-Identifier: Apache-2.0
"""Takes the version and the .proto files from the source tree of dnvme. It needs protoc."""

import subprocess
from pathlib import Path

from setuptools import setup  # type: ignore[import, import-untyped]
from setuptools.command.build_py import build_py  # type: ignore[import, import-untyped]

ROOT = Path(__file__).resolve().parents[2]
PROTOS = ROOT / "user/proto"
PUBLIC = ("access", "api", "backup", "monitoring", "objects", "transfer", "types")


class BuildWithMessages(build_py):  # type: ignore[misc]
    def run(self) -> None:
        super().run()
        subprocess.run(["protoc", f"-I{PROTOS}", f"--python_out={self.build_lib}",
                        *(PROTOS / f"dnvme/v1/{name}.proto" for name in PUBLIC)], check=True)


setup(version=(ROOT / "VERSION").read_text().split()[-1], cmdclass={"build_py": BuildWithMessages})
