"""Hooks with which MkDocs builds a site from pages that are written for the repository.

The navigation comes from docs/README.md: each heading is a part, each table row a group, and each
link in a row a page. A file outside docs/ that a page links to is published below repository/, so
that the site needs no other host.
"""
import json
import os
import re
import textwrap
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File, Files

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
# Matches code, or a relative link without its anchor. Only a link has the group.
CODE_OR_LINK = re.compile(r"^ *```.*?^ *```|`[^`\n]*`|\]\((?!\w+:)([^)#\s]+)", re.M | re.S)
BLOCK_IN_LIST = re.compile(r"^   ```.*?^   ```$", re.M | re.S)


def site_path(file: Path) -> str:
    if file.is_relative_to(DOCS):
        return str(file.relative_to(DOCS))
    # The suffix makes a browser show a source file instead of downloading it.
    return f"repository/{file.relative_to(ROOT)}{'' if file.suffix == '.md' else '.txt'}"


def navigation() -> list[dict[str, Any]]:
    groups: list[dict[str, Any]] = [{"Contents": "README.md"}]
    parts: list[dict[str, Any]] = []
    for section in (DOCS / "README.md").read_text().split("\n## ")[1:]:
        for group, cell in re.findall(r"^\| (.*?) \| (\[.*)", section, re.M):
            groups.append({group: [{title: site_path((DOCS / link).resolve())}
                                   for title, link in re.findall(r"\[(.*?)\]\((.*?)\)", cell)]})
        parts.append({section.partition("\n")[0]: groups})
        groups = []
    return parts


def github_anchor(heading: str, separator: str) -> str:
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)


def on_config(config: Any) -> None:
    config["nav"] = navigation()
    config["mdx_configs"]["toc"]["slugify"] = github_anchor


def on_files(files: Files, config: Any) -> Files:
    unread = sorted(DOCS.rglob("*.md"))
    while unread:
        page = unread.pop()
        for link in CODE_OR_LINK.findall(page.read_text()):
            target = (page.parent / link).resolve()
            if not target.is_file() or files.get_file_from_path(site_path(target)):
                continue
            file = File(site_path(target), str(ROOT), config["site_dir"],
                        config["use_directory_urls"])
            file.abs_src_path = str(target)
            files.append(file)
            if target.suffix == ".md":
                unread.append(target)
    return files


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    source = Path(page.file.abs_src_path).resolve()

    def relocated(match: re.Match[str]) -> str:
        if not match[1]:
            return match[0]
        target = site_path((source.parent / match[1]).resolve())
        return "](" + os.path.relpath(target, Path(site_path(source)).parent)

    # Python-Markdown needs blank lines around a table, and four spaces before a block in a list.
    markdown = re.sub(r"^<!--.*-->$", "", markdown, flags=re.M)
    markdown = BLOCK_IN_LIST.sub(lambda block: f"\n{textwrap.indent(block[0], ' ')}\n", markdown)
    return CODE_OR_LINK.sub(relocated, markdown)


def on_page_content(html: str, **_: Any) -> str:
    """Removes the backslash that protects a bar in a table, which Python-Markdown keeps in code."""
    return re.sub(r"<td.*</td>", lambda cell: cell[0].replace("\\|", "|"), html)


def on_post_build(config: Any) -> None:
    """Removes the changelogs of earlier releases from the search, because they are out of date."""
    file = Path(config["site_dir"]) / "search/search_index.json"
    index = json.loads(file.read_text())
    index["docs"] = [entry for entry in index["docs"]
                     if not entry["location"].startswith("changelog/")]
    file.write_text(json.dumps(index))
