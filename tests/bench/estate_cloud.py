"""A mock of STS, IAM, SSM and S3 for estate.py. It listens on loopback, and delays and logs every
request. It implements only what the estate and its state need.
"""

import email.utils
import hashlib
import http.server
import json
import re
import sys
import threading
import time
import traceback
import urllib.parse
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from email.message import Message
from typing import Any
from xml.sax.saxutils import escape

ACCOUNT = "123456789012"
DATE = "2026-01-01T00:00:00Z"
KEYS_PER_PAGE = 1000

Document = dict[str, Any]


@dataclass(frozen=True)
class Request:
    """An entry of the log."""

    service: str
    method: str
    path: str
    status: int
    size: int
    """The bytes in the bodies of the request and its response."""
    began: float
    ended: float
    is_throttled: bool

    @property
    def is_for_state(self) -> bool:
        return self.service == "s3"

    @property
    def is_commit(self) -> bool:
        """Whether it added an entry to the log of pravo's state."""
        is_write = self.is_for_state and self.method == "PUT" and self.status == 200
        return is_write and "/log/" in object_key(self.path)


@dataclass(frozen=True)
class Response:
    body: bytes = b""
    status: int = 200
    headers: dict[str, str] = field(default_factory=dict)


class AwsError(Exception):
    """An HTTP status and one of AWS's error codes."""

    def __init__(self, status: int, code: str) -> None:
        super().__init__(code)
        self.status = status
        self.code = code

    def response(self, service: str) -> Response:
        if service == "ssm":
            return Response(json.dumps({"__type": self.code}).encode(), self.status)
        error = {"Error": {"Code": self.code, "Message": self.code}}
        document = error if service == "s3" else {"ErrorResponse": error}
        return Response(xml(document).encode(), self.status)


def xml(value: object) -> str:
    if isinstance(value, dict):
        return "".join(f"<{name}>{xml(inner)}</{name}>" for name, inner in value.items())
    if isinstance(value, list):
        return "".join(f"<member>{xml(inner)}</member>" for inner in value)
    return escape(str(value))


def xml_response(root: str, children: list[Document]) -> Response:
    return Response(f"<{root}>{''.join(map(xml, children))}</{root}>".encode())


def tag_list(tags: dict[str, str]) -> list[Document]:
    return [{"Key": key, "Value": value} for key, value in tags.items()]


def object_key(path: str) -> str:
    """The key in a path of the form /BUCKET/KEY."""
    return urllib.parse.unquote(path[1:].partition("/")[2])


def caller_identity(session: str) -> Document:
    return {
        "Account": ACCOUNT,
        "UserId": f"AROADEPLOY:{session}",
        "Arn": f"arn:aws:sts::{ACCOUNT}:assumed-role/deploy/{session}",
    }


@dataclass
class Parameter:
    name: str
    version: int = 0
    attributes: dict[str, str] = field(default_factory=dict)
    tags: dict[str, str] = field(default_factory=dict)

    def describe(self) -> Document:
        return {
            "Name": self.name,
            "ARN": f"arn:aws:ssm:us-east-1:{ACCOUNT}:parameter{self.name}",
            "Version": self.version,
            "Tier": "Standard",
            "DataType": "text",
            **self.attributes,
        }

    def update_tags(self, arguments: Document) -> None:
        for tag in arguments.get("Tags") or []:
            self.tags[tag["Key"]] = tag["Value"]
        for key in arguments.get("TagKeys", []):
            self.tags.pop(key, None)


@dataclass
class Ssm:
    parameters: dict[str, Parameter] = field(default_factory=dict)

    def call(self, action: str, arguments: Document) -> Document:
        name = (
            arguments.get("Name")
            or arguments.get("ResourceId")
            or arguments["ParameterFilters"][0]["Values"][0]
        )
        if action == "PutParameter":
            self.put(name, arguments)
        parameter = self.parameters.get(name)
        if parameter is None:
            raise AwsError(400, "ParameterNotFound")
        parameter.update_tags(arguments)
        match action:
            case "PutParameter":
                return {"Version": parameter.version}
            case "GetParameter":
                return {"Parameter": parameter.describe()}
            case "DescribeParameters":
                return {"Parameters": [parameter.describe()]}
            case "ListTagsForResource":
                return {"TagList": tag_list(parameter.tags)}
            case "DeleteParameter":
                del self.parameters[name]
        return {}

    def put(self, name: str, arguments: Document) -> None:
        if name in self.parameters and not arguments.get("Overwrite"):
            raise AwsError(400, "ParameterAlreadyExists")
        parameter = self.parameters.setdefault(name, Parameter(name))
        parameter.version += 1
        for key in ("Type", "Value", "Description"):
            if key in arguments:
                parameter.attributes[key] = arguments[key]


@dataclass
class Role:
    name: str
    trust_policy: str
    policies: dict[str, str] = field(default_factory=dict)
    tags: dict[str, str] = field(default_factory=dict)

    def describe(self) -> Document:
        return {
            "RoleName": self.name,
            "Path": "/",
            "Arn": f"arn:aws:iam::{ACCOUNT}:role/{self.name}",
            "Tags": tag_list(self.tags),
            "MaxSessionDuration": 3600,
            "RoleId": "AROA" + hashlib.sha256(self.name.encode()).hexdigest()[:17].upper(),
            "CreateDate": DATE,
            "AssumeRolePolicyDocument": urllib.parse.quote(self.trust_policy),
        }

    def describe_policy(self, name: str) -> Document:
        if name not in self.policies:
            raise AwsError(404, "NoSuchEntity")
        document = urllib.parse.quote(self.policies[name])
        return {"RoleName": self.name, "PolicyName": name, "PolicyDocument": document}

    def delete_policy(self, name: str) -> None:
        if name not in self.policies:
            raise AwsError(404, "NoSuchEntity")
        del self.policies[name]

    def update_tags(self, arguments: dict[str, str]) -> None:
        for key, value in arguments.items():
            if key.startswith("Tags.") and key.endswith(".Key"):
                self.tags[value] = arguments[key.removesuffix("Key") + "Value"]
            elif key.startswith("TagKeys."):
                self.tags.pop(value, None)


@dataclass
class Iam:
    roles: dict[str, Role] = field(default_factory=dict)

    def call(self, action: str, arguments: dict[str, str]) -> Document:
        name = arguments.get("RoleName", "")
        if action == "CreateRole":
            self.create(name, arguments["AssumeRolePolicyDocument"])
        role = self.roles.get(name)
        if role is None:
            raise AwsError(404, "NoSuchEntity")
        role.update_tags(arguments)
        match action:
            case "CreateRole" | "GetRole":
                return {"Role": role.describe()}
            case "ListRoleTags":
                return {"Tags": tag_list(role.tags)}
            case "ListRolePolicies":
                return {"PolicyNames": list(role.policies)}
            case "GetRolePolicy":
                return role.describe_policy(arguments["PolicyName"])
            case "PutRolePolicy":
                role.policies[arguments["PolicyName"]] = arguments["PolicyDocument"]
            case "DeleteRolePolicy":
                role.delete_policy(arguments["PolicyName"])
            case "DeleteRole":
                del self.roles[name]
        return {}

    def create(self, name: str, trust_policy: str) -> None:
        if name in self.roles:
            raise AwsError(409, "EntityAlreadyExists")
        self.roles[name] = Role(name, trust_policy)


@dataclass(frozen=True)
class S3Object:
    body: bytes
    etag: str
    modified: float


@dataclass
class S3:
    """One bucket, whatever its name."""

    objects: dict[str, S3Object] = field(default_factory=dict)

    def call(self, method: str, target: str, headers: Message, body: bytes) -> Response:
        url = urllib.parse.urlsplit(target)
        key = object_key(url.path)
        if method == "POST":
            return self.delete_many(body)
        if not key:
            return self.list_objects(dict(urllib.parse.parse_qsl(url.query)))
        if method == "PUT":
            return self.put(key, headers, body)
        if method == "DELETE":
            self.objects.pop(key, None)
            return Response(status=204)
        return self.get(key, headers)

    def get(self, key: str, headers: Message) -> Response:
        stored = self.objects.get(key)
        if stored is None:
            raise AwsError(404, "NoSuchKey")
        modified = email.utils.formatdate(stored.modified, usegmt=True)
        metadata = {"ETag": stored.etag, "Last-Modified": modified}
        byte_range = re.fullmatch(r"bytes=(\d+)-(\d+)", headers.get("Range", ""))
        if not byte_range:
            return Response(stored.body, 200, metadata)
        first = int(byte_range[1])
        last = min(int(byte_range[2]), len(stored.body) - 1)
        metadata["Content-Range"] = f"bytes {first}-{last}/{len(stored.body)}"
        return Response(stored.body[first : last + 1], 206, metadata)

    def put(self, key: str, headers: Message, body: bytes) -> Response:
        current_etag = self.objects[key].etag if key in self.objects else None
        if headers["If-None-Match"] and current_etag:
            raise AwsError(412, "PreconditionFailed")
        if headers["If-Match"] and headers["If-Match"] != current_etag:
            raise AwsError(412, "PreconditionFailed")
        etag = f'"{hashlib.md5(body).hexdigest()}"'
        self.objects[key] = S3Object(body, etag, time.time())
        return Response(headers={"ETag": etag})

    def delete_many(self, body: bytes) -> Response:
        keys = re.findall("<Key>(.*?)</Key>", body.decode())
        for key in keys:
            self.objects.pop(key, None)
        return xml_response("DeleteResult", [{"Deleted": {"Key": key}} for key in keys])

    def list_objects(self, query: dict[str, str]) -> Response:
        after = query.get("continuation-token") or query.get("start-after", "")
        names = self.names_under(query.get("prefix", ""), is_grouped="delimiter" in query)
        remaining = sorted(name for name in names if name > after)
        page = remaining[:KEYS_PER_PAGE]
        entries = [self.list_entry(name) for name in page]
        if len(remaining) > len(page):
            entries.append({"IsTruncated": "true", "NextContinuationToken": page[-1]})
        else:
            entries.append({"IsTruncated": "false"})
        return xml_response("ListBucketResult", entries)

    def names_under(self, prefix: str, is_grouped: bool) -> set[str]:
        """The keys with a prefix. If they are grouped, each is cut after the next slash."""
        names = set()
        for key in self.objects:
            if key.startswith(prefix):
                slash = key.find("/", len(prefix))
                names.add(key[: slash + 1] if is_grouped and slash >= 0 else key)
        return names

    def list_entry(self, name: str) -> Document:
        if name.endswith("/"):
            return {"CommonPrefixes": {"Prefix": name}}
        stored = self.objects[name]
        entry = {"Key": name, "Size": len(stored.body), "ETag": stored.etag, "LastModified": DATE}
        return {"Contents": entry}


class RateLimit:
    """A token bucket that holds one second's requests. A rate of 0 means no limit."""

    def __init__(self, rate: int) -> None:
        self.rate = rate
        self.tokens = float(rate)
        self.refilled = time.monotonic()

    def admit(self) -> None:
        if not self.rate:
            return
        now = time.monotonic()
        self.tokens = min(self.rate, self.tokens + (now - self.refilled) * self.rate)
        self.refilled = now
        if self.tokens < 1:
            raise AwsError(400, "ThrottlingException")
        self.tokens -= 1


class Cloud(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, delay_s: float, rate: int) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.delay_s = delay_s
        self.rate_limit = RateLimit(rate)
        self.iam = Iam()
        self.ssm = Ssm()
        self.s3 = S3()
        self.log: list[Request] = []
        self.lock = threading.Lock()

    def handle_error(self, request: object, client_address: object) -> None:
        """Reports an error, unless a client has merely hung up."""
        if not isinstance(sys.exception(), ConnectionError):
            traceback.print_exc()


class Handler(http.server.BaseHTTPRequestHandler):
    server: Cloud
    protocol_version = "HTTP/1.1"
    # A response is sent in one piece and at once, so that the delay is the only latency.
    disable_nagle_algorithm = True
    wbufsize = -1

    def log_message(self, format: str, *arguments: object) -> None:
        pass

    def handle_expect_100(self) -> bool:
        super().handle_expect_100()
        self.wfile.flush()
        return True

    def serve(self) -> None:
        began = time.monotonic()
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        session, service = self.credential_scope()
        time.sleep(self.server.delay_s)
        try:
            with self.server.lock:
                response = self.dispatch(service, session, body)
        except AwsError as error:
            response = error.response(service)
        self.send_head(response)
        content = b"" if self.command == "HEAD" else response.body
        # The request is logged first, because a tool may exit as soon as it has the response.
        request = Request(
            service=service,
            method=self.command,
            path=urllib.parse.urlsplit(self.path).path,
            status=response.status,
            size=len(body) + len(content),
            began=began,
            ended=time.monotonic(),
            is_throttled=b"ThrottlingException" in response.body,
        )
        self.server.log.append(request)
        self.wfile.write(content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = do_CONNECT = serve

    def credential_scope(self) -> tuple[str, str]:
        """The access key and the service in the signature of a request that is for the mock."""
        authorization = self.headers.get("Authorization", "")
        scope = re.search(r"Credential=(\w+)/\d+/[\w-]+/(\w+)/", authorization)
        if scope and self.path.startswith("/"):
            return scope[1], scope[2]
        return "", ""

    def dispatch(self, service: str, session: str, body: bytes) -> Response:
        if service == "s3":
            return self.server.s3.call(self.command, self.path, self.headers, body)
        if service == "ssm":
            return self.call_ssm(body)
        if service in ("iam", "sts"):
            return self.call_iam_or_sts(service, session, body)
        # The mock is also the tools' proxy, so a request for any other host ends here.
        print(f"refused: {self.command} {self.path}", file=sys.stderr)
        raise AwsError(403, "AccessDenied")

    def call_ssm(self, body: bytes) -> Response:
        self.server.rate_limit.admit()
        action = self.headers.get("X-Amz-Target", "").removeprefix("AmazonSSM.")
        return Response(json.dumps(self.server.ssm.call(action, json.loads(body))).encode())

    def call_iam_or_sts(self, service: str, session: str, body: bytes) -> Response:
        if service == "iam":
            self.server.rate_limit.admit()
        arguments = dict(urllib.parse.parse_qsl(body.decode(), keep_blank_values=True))
        action = arguments["Action"]
        if action == "GetCallerIdentity":
            result = caller_identity(session)
        else:
            result = self.server.iam.call(action, arguments)
        return xml_response(f"{action}Response", [{f"{action}Result": result}])

    def send_head(self, response: Response) -> None:
        self.send_response(response.status)
        for name, value in response.headers.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(response.body)))
        self.end_headers()


@contextmanager
def running_cloud(delay_s: float, rate: int) -> Iterator[Cloud]:
    with Cloud(delay_s, rate) as cloud:
        threading.Thread(target=cloud.serve_forever, daemon=True).start()
        try:
            yield cloud
        finally:
            cloud.shutdown()
