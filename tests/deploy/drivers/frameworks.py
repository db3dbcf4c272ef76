"""Makes a folder with a Rails and a Laravel application, which use the recipes of the guides."""
import re
import shutil
from pathlib import Path

from harness import BIN, ROOT

HERE = Path(__file__).resolve().parent
GUIDES = ROOT / "docs/guide"
RECIPE = re.compile(r"^<!-- (new )?file (\S+) -->\n```\w*\n(.*?)^```$", re.M | re.S)


def make_applications(folder: Path) -> None:
    for framework in "rails", "laravel":
        shutil.copytree(HERE / framework, folder, dirs_exist_ok=True)
    for name in "bootstrap/cache", "database", "db", "storage", "tmp":
        (folder / name).mkdir(parents=True)


def add_recipes(folder: Path, *pages: str) -> None:
    """Writes the files that the pages show. The default is the pages of both frameworks."""
    for page in pages or ("rails.md", "laravel.md", "older-frameworks.md"):
        for replaces, name, code in RECIPE.findall((GUIDES / page).read_text()):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            with (folder / name).open("w" if replaces else "a") as file:
                file.write(code)


def rails(addresses: str, *arguments: str | Path,
          environment: str = "development") -> list[str | Path]:
    return [BIN / "lockstep", "run", "--file", f"storage/{environment}.sqlite3={addresses}", "--",
            "env", f"RAILS_ENV={environment}", "bin/rails", *arguments]


def laravel(addresses: str, *arguments: str | Path) -> list[str | Path]:
    return [BIN / "lockstep", "run", "--file", f"database/database.sqlite={addresses}", "--",
            "php", *arguments]
