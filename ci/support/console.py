"""A web console in a process of its own, requests to its API, and headless Chromium."""
import contextlib
import dataclasses
import http.client
import json
import pathlib
import shutil
import subprocess
import urllib.parse
from collections.abc import Iterator
from typing import Any

from playwright.sync_api import Browser, Page, expect, sync_playwright

from support.cache import apt
from support.node import HOST

# Only turns a hang into a failure.
TIMEOUT_MS = 60_000
OFFLINE = ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic", "--no-proxy-server"]


@dataclasses.dataclass
class Response:
    status: int
    headers: http.client.HTTPMessage
    text: str

    @property
    def json(self) -> Any:
        return json.loads(self.text)


@dataclasses.dataclass
class Console:
    url: str
    pid: int = 0
    cookie: str = ""

    def request(self, method: str, target: str, body: str | None = None, headers: dict[str, str] | None = None) -> Response:
        port = urllib.parse.urlsplit(self.url).port
        with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=TIMEOUT_MS / 1000)) as connection:
            connection.request(method, target, body, {"Content-Type": "application/json", "Cookie": self.cookie} | (headers or {}))
            response = connection.getresponse()
            return Response(response.status, response.headers, response.read().decode())

    def get(self, route: str, /, **params: object) -> Response:
        return self.request("GET", f"/api/{route}?{urllib.parse.urlencode(params)}")

    def post(self, route: str, /, **params: object) -> Response:
        return self.request("POST", f"/api/{route}", json.dumps({name: str(value) for name, value in params.items()}))

    def log_in(self, user: str, password: str, mechanism: str = "PLAIN") -> "Console":
        response = self.post("login", user=user, password=password, mechanism=mechanism)
        assert response.status == 200, response.text
        return dataclasses.replace(self, cookie=response.headers["Set-Cookie"].partition(";")[0])


@contextlib.contextmanager
def announced(binary: pathlib.Path, *words: object) -> Iterator[Console]:
    """Runs a command that prints its console's URL, and demands that it ends cleanly on SIGTERM."""
    command = [str(binary), *map(str, words), "--output", "json"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            yield Console(json.loads(process.stdout.readline())["console"], process.pid)
            process.terminate()
            assert process.wait(TIMEOUT_MS / 1000) == 0
        finally:
            process.kill()


def serve(binary: pathlib.Path, bootstrap: str, *options: object) -> contextlib.AbstractContextManager[Console]:
    return announced(binary, "console", "--bootstrap", bootstrap, "--listen", f"{HOST}:0", *options)


@contextlib.contextmanager
def chromium() -> Iterator[Browser]:
    if not shutil.which("chromium"):
        # The recommended packages, such as udev and printer tools, are most of the download.
        apt("chromium-headless-shell", "chromium-headless-shell", "--no-install-recommends")
    expect.set_options(timeout=TIMEOUT_MS)
    with sync_playwright() as playwright:
        program = shutil.which("chromium-headless-shell") or shutil.which("chromium")
        yield playwright.chromium.launch(executable_path=program, args=OFFLINE)


@contextlib.contextmanager
def visit(browser: Browser, console: Console, **options: Any) -> Iterator[Page]:
    """Opens a tab with its own cookies. No script may fail, violate the content security policy or request another address."""
    defaults = {"base_url": console.url, "viewport": {"width": 1280, "height": 800}}
    with contextlib.closing(browser.new_context(**defaults | options)) as context:
        context.set_default_timeout(TIMEOUT_MS)
        page = context.new_page()
        problems: list[object] = []
        page.on("pageerror", lambda error: problems.append(error))
        page.on("dialog", lambda dialog: problems.append(dialog.message))
        lines: list[Any] = []
        urls: list[str] = []
        page.on("console", lambda line: lines.append(line))
        page.on("request", lambda request: urls.append(request.url))
        yield page
        # Chromium also logs every response with an error status.
        problems += [line.text for line in lines if line.type == "error" and "Failed to load resource" not in line.text]
        problems += [url for url in urls if not url.startswith(f"{console.url}/")]
        assert not problems, problems
