#!/usr/bin/env python3
"""S3 gateways and access keys: the commands of dfs-auth, and the tokens of keys."""

import base64
import json
import pathlib
import re
import struct
import sys

import harness
from accounts import auth, write
from harness import Cluster, expect, wait_until
from hostile import tls

COVERS = ["apps/dfs_auth.c", "apps/common/auth/auth_control.*", "core/auth/access.*", "core/auth/token_jwt.*"]
TIER = "gate"

STATUS, LOGIN, REFRESH, TOKEN, KEEP, ACCESS_KEY, ACCESS_KEY_DONE = 1, 10, 11, 12, 142, 243, 244
SECRET = 'a "secret\\ of ann'


def good(cluster, *words):
    code, out, err = auth(cluster, *words)
    expect(code == 0, f"{words}: exit {code}: {err.decode()}")
    return out.decode()


def bad(cluster, advice, *words):
    code, out, err = auth(cluster, *words)
    expect(code != 0 and not out and advice in err.decode(), f"{words}: exit {code}: {out!r} {err!r}")
    return err.decode()


def keys(cluster):
    return {key["key"]: (key["user"], key["gateway"]) for key in json.loads(good(cluster, "access", "list", "--json"))}


def prepare(cluster):
    """The gateway gw, and ann with the key ANN. Returns the file with their password."""
    password = write(cluster, "password", "password\n")
    good(cluster, "user", "add", "ann", "--scope", "rw:/home/ann rw:/s3/ann", "--password-file", password)
    bad(cluster, "dfs-auth gateway add", "access", "add", "ann")
    good(cluster, "gateway", "add", "gw", "--root", "/s3", "--scope", "r:/s3/site", "--password-file", password)
    out = good(cluster, "access", "add", "ann", "--id", "ANN", "--secret-file", write(cluster, "secret", SECRET + "\n"))
    expect(out == "", f"an import prints nothing: {out}")
    return password


def ask(cluster, number, *texts):
    """The number and body of the auth server's reply to a message that consists of texts."""
    body = b"".join(struct.pack(">H", len(text)) + text for text in texts)
    with tls(cluster, cluster.daemons()["auth"]["port"]) as connection, connection.makefile("rb") as stream:
        connection.sendall(struct.pack(">IIHHI", len(body), 0, number, 0, 1) + body)
        size, _, number, _, _ = struct.unpack(">IIHHI", stream.read(16))
        return number, stream.read(size)


def token_in(body):
    return re.search(rb"eyJ[\w.-]+", body).group()


def fetch(cluster, key):
    return ask(cluster, ACCESS_KEY, token_in(ask(cluster, LOGIN, b"gw", b"password")[1]), key)


def start_auth(cluster):
    cluster.up_without_waiting("auth")
    wait_until(lambda: cluster.dfs("login", "ann", "--password-file", cluster.file("password"), "--auth",
                                   cluster.setting("auth", "listen"), "--metadata", cluster.setting("meta", "listen"),
                                   "--ca", cluster.path("ca.pem"), profile=cluster.file("ann/profile.json"))[0] == 0,
               harness.PATIENCE_S, "the auth server serves logins")


def test_commands():
    with Cluster(data=1) as cluster:
        password = prepare(cluster)
        made = re.fullmatch(r"AWS_ACCESS_KEY_ID=(\w{20})\nAWS_SECRET_ACCESS_KEY=([\w.]{40})\n",
                            good(cluster, "access", "add", "ann"))
        expect(made is not None, "a generated key is printed as two variables")
        for key, secret in (made.groups(), ("ANN", SECRET)):
            number, body = fetch(cluster, key.encode())
            expect(number == ACCESS_KEY_DONE and secret.encode() in body, f"the gateway gets the secret of {key}")
            wait_until(lambda key=key: f"{key} of ann" in cluster.log("auth"), harness.PATIENCE_S, "the audit line")
            listed = good(cluster, "access", "list")
            expect(key in listed and secret not in listed + cluster.log("auth"), "no secret is listed or logged")

        bad(cluster, "--root", "gateway", "add", "x", "--password-file", password)
        bad(cluster, "multipart uploads", "gateway", "add", "x", "--root", "/.s3/x", "--password-file", password)
        bad(cluster, "EXISTS", "gateway", "add", "ann", "--root", "/s3", "--password-file", password)
        bad(cluster, "user remove", "gateway", "remove", "gw")
        bad(cluster, "EXISTS", "access", "add", "admin", "--id", "ANN", "--secret-file", password)
        bad(cluster, "--id", "access", "add", "ann", "--secret-file", password)
        bad(cluster, "NOT_FOUND", "access", "remove", "NONE")
        expect("hunter2" not in bad(cluster, "--secret-file", "access", "add", "ann", "hunter2"), "it is not repeated")

        cluster.stop("auth")
        good(cluster, "gateway", "add", "all", "--root", "/", "--password-file", password)
        expect(good(cluster, "gateway", "list").split() == ["all", "/", "gw", "/s3"], "gateways and their roots")
        gateways = json.loads(good(cluster, "gateway", "list", "--json"))
        expect([each["scope"] for each in gateways] == ["rw:/.s3", "rw:/.s3 r:/s3/site"], f"scopes: {gateways}")
        bad(cluster, "--gateway", "access", "add", "admin")
        other = json.loads(good(cluster, "access", "add", "admin", "--gateway", "all", "--json"))
        good(cluster, "access", "remove", made.group(1))
        expect(keys(cluster) == {"ANN": ("ann", "gw"), other["key"]: ("admin", "all")}, "changes while it is stopped")
        good(cluster, "user", "remove", "gw")
        expect(list(keys(cluster)) == [other["key"]], "a gateway's keys are removed with it")


@harness.tier("soak")
def test_token_of_a_key():
    """Data servers accept the token of an access key, and the auth server neither renews nor exchanges it."""
    with Cluster(data=1) as cluster:
        cluster.stop("auth")
        prepare(cluster)
        start_auth(cluster)
        token = token_in(fetch(cluster, b"ANN")[1])
        claims = json.loads(base64.urlsafe_b64decode(token.split(b".")[1] + b"=="))
        expect(claims["act"] == {"sub": "gw"} and claims["scope"] == "rw:/s3/ann rw:/.s3/user-ann", f"{claims}")

        profile = pathlib.Path(cluster.path("gateway.json"))
        own = json.loads(pathlib.Path(cluster.path("profile.json")).read_text(encoding="utf-8"))
        kept = {name: value for name, value in own.items() if name not in ("password_file", "login", "expires_s")}
        profile.touch(0o600)
        profile.write_text(json.dumps({**kept, "user": "ann", "token": token.decode()}), encoding="utf-8")
        local = pathlib.Path(cluster.random_file("local", 300_000))
        cluster.good("put", local, "s3/ann/x", profile=str(profile))
        expect(cluster.good("get", "s3/ann/x", "-", profile=str(profile)) == local.read_bytes(), "the data is stored")
        cluster.bad(3, "DENIED", "put", local, "home/ann/x", profile=str(profile))

        ordinary = token_in(ask(cluster, LOGIN, b"ann", b"password")[1])
        expect(ask(cluster, REFRESH, ordinary)[0] == TOKEN, "an ordinary token is renewed")
        for request in (REFRESH, KEEP):
            number, body = ask(cluster, request, token)
            expect(number == STATUS and b"cannot be renewed" in body, f"request {request}: {number} {body!r}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
