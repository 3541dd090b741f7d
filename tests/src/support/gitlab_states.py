"""Serves Terraform's states as GitLab's documentation describes it. usage: gitlab_states.py PORT

A state is at /NAME, and its lock at /NAME/lock. The login is `job` with the password `token`.
"""

import base64
import json
import sys
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qs, urlsplit

LOGIN = "Basic " + base64.b64encode(b"job:token").decode()
MAX_STATE_BYTES = 15_000

states: dict[str, bytes] = {}
locks: dict[str, bytes] = {}


def lock_id(description: bytes | None) -> str | None:
    return json.loads(description)["ID"] if description else None


def change_lock(method: str, name: str, body: bytes) -> tuple[HTTPStatus, bytes]:
    held = locks.get(name)
    if method == "POST":
        if held:
            return HTTPStatus.CONFLICT, held
        locks[name] = body
        return HTTPStatus.OK, b""

    # Terraform's `force-unlock` sends no ID, and releases any lock.
    if held and body and lock_id(body) != lock_id(held):
        return HTTPStatus.CONFLICT, b""
    locks.pop(name, None)
    return HTTPStatus.OK, b""


def write_state(name: str, holder: str | None, body: bytes) -> tuple[HTTPStatus, bytes]:
    if holder != lock_id(locks.get(name)):
        return HTTPStatus.CONFLICT, b""
    if len(body) > MAX_STATE_BYTES:
        return HTTPStatus.CONTENT_TOO_LARGE, b""
    states[name] = body
    return HTTPStatus.OK, b""


class Handler(BaseHTTPRequestHandler):
    def outcome(self) -> tuple[HTTPStatus, bytes]:
        url = urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.headers.get("Authorization") != LOGIN:
            return HTTPStatus.UNAUTHORIZED, b""
        if url.path.endswith("/lock"):
            return change_lock(self.command, url.path.removesuffix("/lock"), body)
        if self.command == "POST":
            holder = parse_qs(url.query).get("ID")
            return write_state(url.path, holder[0] if holder else None, body)
        if self.command == "DELETE":
            states.pop(url.path, None)
            return HTTPStatus.OK, b""
        if url.path in states:
            return HTTPStatus.OK, states[url.path]
        return HTTPStatus.NO_CONTENT, b""

    def respond(self) -> None:
        status, body = self.outcome()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_DELETE = respond  # noqa: N815


HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
