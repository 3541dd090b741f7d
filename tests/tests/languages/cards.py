"""The service that the example providers manage. It prints its port, and runs until its standard input is closed.

A card whose word is a status, such as "503", answers reads with that status. A create is refused if the name is "taken", and
succeeds with the status 500 if it is "unlucky".
"""

import itertools
import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

CARDS: dict[str, dict[str, str]] = {}
IDS = (f"c{number}" for number in itertools.count(1))
LOCK = threading.Lock()


def answer(method: str, path: str, body: dict[str, str]) -> tuple[int, object]:
    if path == "/cards":
        if method != "POST":
            return 200, CARDS
        if body.get("name") == "taken":
            return 409, {}
        id = next(IDS)
        CARDS[id] = {**body, "id": id}
        return (500, {}) if body.get("name") == "unlucky" else (201, CARDS[id])
    card = CARDS.get(path.removeprefix("/cards/"))
    if card is None:
        return 404, {}
    if method == "DELETE":
        del CARDS[card["id"]]
    card.update(body)
    return int(card["word"]) if method == "GET" and card["word"].isdigit() else 200, card


class Handler(BaseHTTPRequestHandler):
    def respond(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers.get("content-length", 0))) or "{}")
        with LOCK:
            status, result = answer(self.command, self.path, body)
            encoded = json.dumps(result, ensure_ascii=False).encode()
        self.send_response(status)
        self.send_header("content-length", str(len(encoded)))
        self.end_headers()
        self.wfile.write(encoded)

    do_GET = do_POST = do_PATCH = do_DELETE = respond

    def log_message(self, format: str, *args: object) -> None:
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
print(server.server_port, flush=True)
sys.stdin.read()
