"""Makes a folder with a Rails and a Laravel application, which use the recipes of the guide."""
import shutil
from pathlib import Path

from harness import BIN, ROOT

HERE = Path(__file__).resolve().parent
GUIDE = ROOT / "docs/guide/sqlite-library.md"


def make_applications(folder: Path) -> None:
    for framework in "rails", "laravel":
        shutil.copytree(HERE / framework, folder, dirs_exist_ok=True)
    for name in "bootstrap/cache", "database", "db":
        (folder / name).mkdir(parents=True)


def add_recipes(folder: Path) -> None:
    for part in GUIDE.read_text().split("<!-- file ")[1:]:
        mark, _, code = part.split("\n", 2)
        path = folder / mark.split()[0]
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            file.write(code.split("```")[0])


def rails(addresses: str, *arguments: str | Path,
          environment: str = "development") -> list[str | Path]:
    return [BIN / "lockstep", "run", "--database", f"db/{environment}.sqlite3={addresses}", "--",
            "env", f"RAILS_ENV={environment}", "bin/rails", *arguments]


def laravel(addresses: str, *arguments: str | Path, environment: str = "local") -> list[str | Path]:
    return [BIN / "lockstep", "run", "--database", f"database/database.sqlite={addresses}", "--",
            "env", f"APP_ENV={environment}", "php", *arguments]
