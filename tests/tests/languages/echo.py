"""A service for comparing HTTP clients. It prints its port, and runs until its input is closed.

Most paths describe the request, and /log returns and forgets those descriptions.
"""

import contextlib
import itertools
import json
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

LOG: list[object] = []
LIST: list[str] = []
FLAKY = itertools.cycle([503, 200])
TOGETHER = threading.Barrier(4, timeout=60)


def answer(request: dict[str, str]) -> tuple[int, object]:
    kind, _, argument = request["path"][1:].partition("/")
    if kind == "log":
        taken, LOG[:] = LOG[:], []
        return 200, taken
    # On a busy machine, a client may give up before it has sent this.
    if kind == "slow":
        time.sleep(int(argument))
        return 200, {}
    # The pause makes clients without a lock overwrite each other.
    if kind == "list":
        if request["method"] == "PUT":
            time.sleep(0.3)
            LIST[:] = json.loads(request["body"])
        return 200, LIST
    LOG.append(request)
    if kind == "together":
        TOGETHER.wait()
    if kind == "token":
        return 200, {"access_token": "issued-secret", "token_type": "Bearer"}
    return int(argument) if kind == "status" else next(FLAKY) if kind == "flaky" else 200, {
        "data": request
    }


class Handler(BaseHTTPRequestHandler):
    def respond(self) -> None:
        request = {
            name: self.headers.get(name, "") for name in ("authorization", "content-type", "cookie")
        }
        request.update(
            method=self.command,
            path=self.path,
            body=self.rfile.read(int(self.headers.get("content-length", 0))).decode(),
        )
        if boundary := self.headers.get_boundary():
            request = {
                name: text.replace(boundary, "BOUNDARY").strip() for name, text in request.items()
            }
        status, result = answer(request)
        if self.path == "/dropped":
            return
        encoded = (
            b""
            if status == 204 or self.command == "HEAD"
            else json.dumps(result, ensure_ascii=False).encode()
        )
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(encoded)))
        self.send_header("connection", "close")
        self.send_header("location", "/moved")
        self.send_header("set-cookie", "a=1; Path=/")
        self.send_header("set-cookie", "b=2; Path=/")
        with contextlib.suppress(ConnectionError):
            self.end_headers()
            self.wfile.write(encoded)

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = respond

    def log_message(self, format: str, *args: object) -> None:
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
print(server.server_port, flush=True)
sys.stdin.read()
