"""A local cluster with an S3 gateway, and a client that signs requests and can send them malformed or in pieces."""

from __future__ import annotations

import dataclasses
import hashlib
import hmac
import http.client
import json
import re
import socket
import ssl
import time
import urllib.parse
from typing import Any

import harness
from harness import expect, program, run

REGION = "us-east-1"
UNSIGNED = "UNSIGNED-PAYLOAD"
Fields = dict[str, str]


@dataclasses.dataclass
class Response:
    status: int
    fields: Fields  # the names are in lowercase
    body: bytes

    @property
    def code(self) -> str:
        """The S3 error code, or ""."""
        return "".join(self.texts("Code")[:1]) if self.status >= 300 else ""

    def texts(self, element: str) -> list[str]:
        return re.findall(rf"<{element}>(.*?)</{element}>", self.body.decode(errors="replace"))

    def expect(self, status: int, code: str | None = None) -> Response:
        expect(self.status == status and code in (None, self.code),
               f"expected {status} {code or ''}, got {self.status} {self.fields} {self.body[:500]!r}")
        return self


class Connection:
    """Sends bytes as they are. A response never takes bytes of the next one."""

    def __init__(self, address: str, tls: ssl.SSLContext | None = None) -> None:
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout=harness.PATIENCE_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self.reader = self.socket.makefile("rb")

    def __enter__(self) -> Connection:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.reader.close()
        self.socket.close()

    def send(self, data: bytes) -> None:
        self.socket.sendall(data)

    def read_head(self) -> Response:
        line = self.reader.readline()
        expect(line.startswith(b"HTTP/1.1 "), f"not a status line: {line[:200]!r}")
        fields = http.client.parse_headers(self.reader)
        return Response(int(line.split()[1]), {name.lower(): value.strip() for name, value in fields.items()}, b"")

    def read_chunk(self) -> bytes:
        return self.reader.read(int(self.reader.readline(), 16) + 2)[:-2]

    def read(self, method: str = "GET") -> Response:
        response = self.read_head()
        if method == "HEAD" or response.status in (100, 204, 304):
            return response
        if response.fields.get("transfer-encoding") == "chunked":
            response.body = b"".join(iter(self.read_chunk, b""))
        else:
            response.body = self.reader.read(int(response.fields["content-length"]))
            expect(len(response.body) == int(response.fields["content-length"]), "the response was cut off")
        return response

    def expect_closed(self) -> None:
        try:
            rest = self.reader.read(200)
        except (ConnectionResetError, ssl.SSLEOFError):
            return
        expect(rest == b"", f"the connection continues with {rest!r}")


def quote(text: str) -> str:
    return urllib.parse.quote(text, safe="")


@dataclasses.dataclass
class Client:
    """Signature version 4. A target is a path and a query, percent-encoded. Without a key, requests are unsigned."""

    address: str
    key: str = ""
    secret: str = ""
    tls: ssl.SSLContext | None = None

    def signature(self, method: str, target: str, fields: Fields, stamp: str, payload: str) -> str:
        path, _, query = target.partition("?")
        pairs = sorted((quote(name), quote(value)) for name, value in urllib.parse.parse_qsl(query, True))
        lines = [f"{name}:{' '.join(fields[name].split())}" for name in sorted(fields)]
        request = "\n".join([method, path, "&".join(map("=".join, pairs)), *lines, "", ";".join(sorted(fields)),
                             payload])
        scope = self.scope(stamp)
        digest = f"AWS4{self.secret}".encode()
        for part in (*scope.split("/"),
                     f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"):
            digest = hmac.digest(digest, part.encode(), "sha256")
        return digest.hex()

    @staticmethod
    def scope(stamp: str) -> str:
        return f"{stamp[:8]}/{REGION}/s3/aws4_request"

    def head(self, method: str, target: str, body: bytes = b"", fields: Fields | None = None, *, extra: str = "",
             skew_s: int = 0) -> bytes:
        """The head of a request for this body. `fields` are signed, and the lines of `extra` are not."""
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() + skew_s))
        fields = {"host": self.address, **(fields or {})}
        if self.key:
            fields = {"x-amz-date": stamp, "x-amz-content-sha256": hashlib.sha256(body).hexdigest(), **fields}
            fields["authorization"] = (
                f"AWS4-HMAC-SHA256 Credential={self.key}/{self.scope(stamp)}, SignedHeaders={';'.join(sorted(fields))}"
                f", Signature={self.signature(method, target, fields, stamp, fields['x-amz-content-sha256'])}")
        if (body or method in ("PUT", "POST")) and "transfer-encoding" not in fields:
            fields.setdefault("content-length", str(len(body)))
        lines = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
        return f"{method} {target} HTTP/1.1\r\n{lines}{extra}\r\n".encode()

    def presign(self, method: str, path: str, expires_s: int = 3600, skew_s: int = 0) -> str:
        """A target that needs no key. The path may have a query."""
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() + skew_s))
        target = (f"{path}{'&' if '?' in path else '?'}X-Amz-Algorithm=AWS4-HMAC-SHA256"
                  f"&X-Amz-Credential={quote(f'{self.key}/{self.scope(stamp)}')}"
                  f"&X-Amz-Date={stamp}&X-Amz-Expires={expires_s}&X-Amz-SignedHeaders=host")
        return f"{target}&X-Amz-Signature={self.signature(method, target, {'host': self.address}, stamp, UNSIGNED)}"

    def anonymous(self) -> Client:
        return Client(self.address, tls=self.tls)

    def connect(self) -> Connection:
        return Connection(self.address, self.tls)

    def request(self, method: str, target: str, body: bytes = b"", fields: Fields | None = None, *,
                over: Connection | None = None, **options: Any) -> Response:
        if over is None:
            with self.connect() as connection:
                return self.request(method, target, body, fields, over=connection, **options)
        over.send(self.head(method, target, body, fields, **options) + body)
        return over.read(method)


def client_of(printed: bytes) -> Client:
    """From the output of dfs local up --json."""
    s3 = json.loads(printed)["s3"]
    return Client(s3["endpoint"].removeprefix("http://"), s3["access_key"], s3["secret_key"])


class S3Cluster(harness.Cluster):
    """`client` has the key of the account admin. The gateway is the daemon "s3".

    With --recommended, it allows anonymous requests where a policy does, and pages from the loopback address.
    """

    client: Client

    def __init__(self, data: int = 1, buckets: tuple[str, ...] = ("bucket",), **options: Any) -> None:
        super().__init__(data=data, **{"config": [harness.NEVER_EVICTS], "recommended": True, **options})
        self.buckets = buckets

    def up(self, *options: object) -> None:
        super().up(*options)
        buckets = [word for name in self.buckets for word in ("--bucket", name)]
        code, out, err = run(program("dfs"), "local", "up", "--dir", self.dir, "--s3-listen", "127.0.0.1:0", "--json",
                             *buckets)
        expect(code == 0, f"local up --s3: exit {code}: {err.decode()}")
        self.client = client_of(out)

    def reconfigure(self, **keys: object) -> None:
        """Restarts the gateway with these keys in its configuration."""
        self.stop("s3")
        for key, value in keys.items():
            self.set("s3", key, value)
        self.up()

    def environment(self) -> Fields:
        """For S3 clients, which must contact nothing but the gateway."""
        return {"AWS_ENDPOINT_URL": f"http://{self.client.address}", "AWS_ACCESS_KEY_ID": self.client.key,
                "AWS_SECRET_ACCESS_KEY": self.client.secret, "AWS_REGION": REGION, "AWS_DEFAULT_REGION": REGION,
                "AWS_EC2_METADATA_DISABLED": "true"}

    def metrics(self) -> dict[str, float]:
        """The gateway's, by name with labels."""
        text = Client(self.setting("s3", "http")).request("GET", "/metrics").expect(200).body.decode()
        return {name: float(value) for name, value in re.findall(r"^([^#].*) (\S+)$", text, re.MULTILINE)}
