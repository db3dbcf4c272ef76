"""Drives one tab of headless Chromium through the DevTools protocol, over a pair of pipes."""
import base64
import json
import os
import select
import signal
import subprocess
import time
from pathlib import Path
from typing import Any

TIMEOUT_SECONDS = 60
CTRL = 2
KEY_CODES = {"Enter": 13, "Tab": 9, "Escape": 27}


class Browser:
    def __init__(self, profile: Path) -> None:
        its_input, self.commands = os.pipe()
        self.replies, its_output = os.pipe()
        # Chromium reads commands from descriptor 3 and replies on 4. No host name resolves.
        self.process = subprocess.Popen(
            ["bash", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null', "-", "chromium",
             "--headless", "--no-sandbox", "--disable-gpu", "--remote-debugging-pipe",
             "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
             "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
             f"--user-data-dir={profile}", "about:blank"],
            stdin=its_input, stdout=its_output, stderr=subprocess.DEVNULL, start_new_session=True)
        os.close(its_input)
        os.close(its_output)
        self.unread = b""
        self.last_id = 0
        self.session = ""
        self.events: list[dict[str, Any]] = []

    def open_tab(self, downloads: Path) -> None:
        """Replaces the tab with one that has no stored passwords or settings."""
        if self.session:
            self.session = ""
            self.call("Target.disposeBrowserContext", browserContextId=self.context)
        self.context: str = self.call("Target.createBrowserContext")["browserContextId"]
        self.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(downloads),
                  browserContextId=self.context)
        target = self.call("Target.createTarget", url="about:blank", browserContextId=self.context)
        self.session = self.call("Target.attachToTarget", flatten=True, **target)["sessionId"]
        for domain in "Runtime", "Log":
            self.call(f"{domain}.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.events.clear()

    def close(self) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def call(self, method: str, **params: object) -> Any:
        self.last_id += 1
        command = {"id": self.last_id, "method": method, "params": params}
        if self.session:
            command["sessionId"] = self.session
        os.write(self.commands, json.dumps(command).encode() + b"\0")
        while (message := self.receive()).get("id") != self.last_id:
            self.events.append(message)
        if "error" in message:
            raise RuntimeError(f"{method}: {message['error']}")
        return message["result"]

    def receive(self) -> Any:
        while b"\0" not in self.unread:
            is_ready = select.select([self.replies], [], [], TIMEOUT_SECONDS)[0]
            if not is_ready or not (more := os.read(self.replies, 1 << 20)):
                raise RuntimeError("Chromium has exited or does not respond")
            self.unread += more
        message, self.unread = self.unread.split(b"\0", 1)
        return json.loads(message)

    def evaluate(self, expression: str) -> Any:
        reply = self.call("Runtime.evaluate", expression=expression, awaitPromise=True,
                          returnByValue=True, userGesture=True)
        if "exceptionDetails" in reply:
            raise RuntimeError(f"{expression}: {reply['result'].get('description')}")
        return reply["result"].get("value")

    def wait(self, condition: str) -> None:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not self.evaluate(f"!!({condition})"):
            if time.monotonic() > deadline:
                text = self.evaluate("document.body.innerText.slice(0, 2000)")
                raise AssertionError(f"timed out waiting for {condition}\n{text}\n{self.errors()}")
            time.sleep(0.1)

    def press(self, key: str, modifiers: int = 0) -> None:
        text = "" if modifiers else {"Enter": "\r"}.get(key, key if len(key) == 1 else "")
        for kind in "keyDown", "keyUp":
            self.call("Input.dispatchKeyEvent", type=kind, key=key, modifiers=modifiers, text=text,
                      windowsVirtualKeyCode=KEY_CODES.get(key) or ord(key.upper()))

    def choose_file(self, selector: str, file: Path) -> None:
        found = self.call("Runtime.evaluate", expression=f"document.querySelector({selector!r})")
        self.call("DOM.setFileInputFiles", files=[str(file)], objectId=found["result"]["objectId"])

    def screenshot(self, file: Path) -> None:
        file.write_bytes(base64.b64decode(self.call("Page.captureScreenshot")["data"]))

    def errors(self) -> list[str]:
        """Returns uncaught exceptions, violations of the security policy and responses with 401."""
        texts = []
        for event in self.events:
            params = event.get("params", {})
            entry = params.get("entry", {})
            if event.get("method") == "Runtime.exceptionThrown":
                texts.append(json.dumps(params["exceptionDetails"]))
            elif entry.get("level") == "error" and (entry["source"] != "network"
                                                    or "401" in entry["text"]):
                texts.append(f"{entry['text']} {entry.get('url')}")
        return texts
