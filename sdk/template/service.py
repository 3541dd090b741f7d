"""A service to try the example provider with. It keeps its cards in memory.

usage: python3 service.py [PORT]
"""

import itertools
import json
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

TOKEN = "example-token"
CARDS: dict[str, dict[str, str]] = {}
IDS = (f"c{number}" for number in itertools.count(1))


def answer(method: str, path: str, body: dict[str, str]) -> tuple[int, object]:
    if (method, path) == ("GET", "/cards"):
        return 200, list(CARDS.values())
    if (method, path) == ("POST", "/cards"):
        if any(card["name"] == body["name"] for card in CARDS.values()):
            return 409, {"error": "the name is taken"}
        key = next(IDS)
        CARDS[key] = {"id": key, **body}
        return 201, CARDS[key]
    key = path.removeprefix("/cards/")
    if key not in CARDS:
        return 404, {"error": "there is no such card"}
    if method == "DELETE":
        return 200, CARDS.pop(key)
    if method == "PATCH":
        CARDS[key].update(body)
    return 200, CARDS[key]


class Handler(BaseHTTPRequestHandler):
    def respond(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers.get("content-length", 0))) or "{}")
        if self.headers.get("authorization") == f"Bearer {TOKEN}":
            status, result = answer(self.command, self.path, body)
        else:
            status, result = 401, {"error": "the token is wrong"}
        encoded = json.dumps(result).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(encoded)))
        self.end_headers()
        self.wfile.write(encoded)

    do_GET = do_POST = do_PATCH = do_DELETE = respond


server = HTTPServer(("127.0.0.1", int(sys.argv[1]) if sys.argv[1:] else 8080), Handler)
print(f"Listening on http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()
