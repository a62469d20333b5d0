# SPDX-License-Identifier: Apache-2.0
"""The `msc` directive: renders a sequence diagram with mscgen and embeds it as SVG."""

import html
import subprocess

from docutils import nodes  # type: ignore[import]
from sphinx.application import Sphinx
from sphinx.util.docutils import SphinxDirective


class Msc(SphinxDirective):
    """The content is an mscgen program. The option `alt` describes the diagram."""

    has_content = True
    option_spec = {"alt": str}

    def run(self) -> list[nodes.Node]:
        done = subprocess.run(["mscgen", "-T", "svg", "-o", "-"], input="\n".join(self.content),
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise self.error(f"mscgen failed: {done.stderr}")
        svg = done.stdout[done.stdout.index("<svg"):]
        label = html.escape(self.options.get("alt", ""))
        figure = f'<p role="img" aria-label="{label}" style="overflow-x: auto">{svg}</p>'
        return [nodes.raw("", figure, format="html")]


def setup(app: Sphinx) -> dict[str, bool]:
    """Registers the directive with Sphinx."""
    app.add_directive("msc", Msc)
    return {"parallel_read_safe": True}
