# SPDX-License-Identifier: Apache-2.0
"""The "mdoc" directive includes a man page in the HTML manual, so that both have one source."""

import re
import subprocess

from docutils import nodes  # type: ignore[import]
from sphinx.application import Sphinx
from sphinx.util.docutils import SphinxDirective


class Mdoc(SphinxDirective):
    required_arguments = 1

    def run(self) -> list[nodes.Node]:
        relative, absolute = self.env.relfn2path(self.arguments[0])
        self.env.note_dependency(relative)
        html = subprocess.run(["mandoc", "-T", "html", "-O", "fragment", absolute],
                              check=True, capture_output=True, text=True).stdout
        html = re.sub(r'(?s)<table class="(head|foot)">.*?</table>', "", html)
        # The including page has the title, so each heading moves down one level.
        html = re.sub(r"(</?h)([12])\b", lambda m: f"{m[1]}{int(m[2]) + 1}", html)
        html = re.sub(r'(?s)<a class="permalink"[^>]*>(.*?)</a>', r"\1", html)
        return [nodes.raw("", html, format="html")]


def setup(app: Sphinx) -> dict[str, bool]:
    app.add_directive("mdoc", Mdoc)
    return {"parallel_read_safe": True}
