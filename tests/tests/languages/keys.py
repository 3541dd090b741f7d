"""The service of the provider of keys.

It prints its port, and runs until its standard input is closed.

Every secret contains "Issued", and every PIN starts with 9876. A create is refused if the name is
"taken", and succeeds with the status 500 if it is "unlucky". A key whose note is "stuck" cannot be
deleted.
"""

import json
import secrets
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import quote, urlsplit

KEYS: dict[str, dict[str, str]] = {}
LOCK = threading.Lock()


def issue() -> str:
    return f'Issued/ü+"{secrets.token_hex(8)}'


def answer(method: str, path: str, body: dict[str, str]) -> tuple[int, dict]:
    if path == "/master":
        return 200, {"value": "Issued-long-ago"}
    if path == "/session":
        return 200, {"value": issue()}
    if path.startswith("/activate/"):
        return 200, {}
    if path == "/keys":
        if method != "POST":
            return 200, KEYS
        if body["name"] == "taken":
            return 409, {}
        id = f"id-{body['name']}"
        KEYS[id] = body
        created = {"id": id, "value": issue(), "pin": 9876000 + secrets.randbelow(1000)}
        return (500, {}) if body["name"] == "unlucky" else (201, created)
    id = path.removeprefix("/keys/")
    if id not in KEYS:
        return 404, {}
    if method == "DELETE":
        return (423, {}) if KEYS[id]["note"] == "stuck" else (200, KEYS.pop(id))
    KEYS[id].update(body)
    return 200, KEYS[id]


class Handler(BaseHTTPRequestHandler):
    def respond(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers.get("content-length", 0))) or "{}")
        with LOCK:
            status, result = answer(self.command, urlsplit(self.path).path, body)
            encoded = json.dumps(result).encode()
        self.send_response(status)
        self.send_header("x-request-id", secrets.token_hex(8))
        if "value" in result:
            self.send_header("x-value", quote(result["value"]))
        self.send_header("content-length", str(len(encoded)))
        self.end_headers()
        self.wfile.write(encoded)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = respond

    def log_message(self, format: str, *args: object) -> None:
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
print(server.server_port, flush=True)
sys.stdin.read()
