# Builds the manual's site for each push. A run that is started by hand also publishes it on GitHub Pages.
# See docs/contributing.md.
name: site

on:
  push:
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-latest
    container: buildpack-deps:bookworm-scm
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - name: Build the site
        run: |
          apt-get update
          ci/setup --list site | xargs apt-get install -y --no-install-recommends
          mkdocs build --strict
      - uses: actions/upload-pages-artifact@v5
        with:
          path: build/site

  publish:
    if: github.event_name == 'workflow_dispatch'
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    concurrency: site
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5
