"""What the tests of the console share: a browser, and a tab that shows a node of `nodes`."""
import json
import os
import tempfile
import unittest
from pathlib import Path

from browser import Browser
from harness import PASSWORD, Cluster

HOSTILE = '<img src=x onerror="window.hacked=1">'
VIEW = "document.querySelector('section:not([hidden])')"


class PageTest(unittest.TestCase):
    scratch: Path
    browser: Browser
    nodes: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.scratch = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.browser = Browser(cls.scratch / "profile")
        cls.addClassCleanup(cls.browser.close)

    def setUp(self) -> None:
        self.downloads = Path(tempfile.mkdtemp(dir=self.scratch))
        self.browser.open_tab(self.downloads)
        self.resize(1180, 720)
        self.js, self.wait = self.browser.evaluate, self.browser.wait

    def tearDown(self) -> None:
        self.assertEqual(self.js("[window.hacked, document.querySelector('main img')]"), [None] * 2)
        self.assertEqual(self.browser.errors(), [])

    def resize(self, width: int, height: int) -> None:
        self.browser.call("Emulation.setDeviceMetricsOverride", width=width, height=height,
                          deviceScaleFactor=1, mobile=False)

    def open(self, view: str, user: str = "admin", node: int = 0) -> None:
        """Opens the console, by default on a follower, which has to forward most requests."""
        self.node = node or self.nodes.leader() % 3 + 1
        login = f"{user}:{PASSWORD}@" if user else ""
        self.browser.call("Page.navigate",
                          url=f"http://{login}{self.nodes[self.node].http}/console/#{view}")
        self.wait(VIEW)

    def go(self, view: str) -> None:
        self.js(f"document.querySelector('nav a[href=\"#{view}\"]').click()")
        self.wait(f"{VIEW}.dataset.view === '{view}'")

    def see(self, text: str) -> None:
        self.wait(f"document.body.innerText.includes({json.dumps(text)})")

    def picture(self, name: str) -> None:
        if folder := os.environ.get("CONSOLE_PICTURES"):
            self.browser.screenshot(Path(folder, f"{name}.png"))
