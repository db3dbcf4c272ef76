# The manual as a site. `mkdocs build` writes it to build/site, and `mkdocs serve` shows it.
# The navigation comes from docs/README.md; see ci/docs/site_hooks.py.
site_name: Lockstep
site_description: The manual of Lockstep, which is SQLite replicated by Raft.
site_dir: build/site
strict: true
use_directory_urls: false
hooks:
  - ci/docs/site_hooks.py

theme:
  name: material
  # The theme's fonts would come from another host.
  font: false
  icon:
    logo: material/database
  features:
    - navigation.tabs
    - navigation.sections
extra_css:
  - site.css

markdown_extensions:
  - sane_lists
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
