# SPDX-License-Identifier: Apache-2.0
"""Sphinx configuration of the dnvme manual. Build it with `make docs`."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent / "sphinx"))

project = "dnvme"
author = "The dnvme authors"
release = version = (Path(__file__).parent.parent / "VERSION").read_text().split()[-1]

extensions = ["myst_parser", "sphinx.ext.graphviz", "msc", "mdoc"]
myst_enable_extensions = ["deflist"]
myst_heading_anchors = 4
# Benchmarks write these files, and other pages include them.
exclude_patterns = ["generated/*.md"]

# Typographic dashes would corrupt options such as --yes.
smartquotes = False
highlight_language = "none"
graphviz_output_format = "svg"

html_theme = "sphinx_rtd_theme"
html_title = f"dnvme {release} manual"
html_show_copyright = False
html_show_sourcelink = False
