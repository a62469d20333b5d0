# SPDX-License-Identifier: Apache-2.0
"""The manual documents every health code with its severity."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def test_manual_lists_every_health_code() -> None:
    header = (ROOT / "user/dnvmed/health/health_checks.h").read_text()
    manual = (ROOT / "Documentation/admin-guide/health-checks.md").read_text()
    defined = {code: severity.lower()
               for code, severity in re.findall(r'"([A-Z_]+)",\s+k(\w+),', header)}
    assert "VOLUME_DOWN" in defined
    assert dict(re.findall(r"^\| `([A-Z_]+)` \| (\w+) \|", manual, re.MULTILINE)) == defined
