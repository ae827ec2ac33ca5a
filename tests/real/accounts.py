#!/usr/bin/env python3
"""Users, scopes, tokens: by dfs-auth with and without a running server, by dfs login."""

import glob
import json
import os
import shutil
import signal
import sys

import harness
from harness import Cluster, digest, expect, program, run, wait_until

COVERS = ["apps/dfs_auth.c", "apps/cli/cmd_login.c", "apps/common/auth/auth_control.*", "apps/common/os/password.*",
          "apps/common/*/ask*", "apps/common/daemon/kept_file.*"]
TIER = "gate"


def auth(cluster, *words):
    return run(program("dfs-auth"), *words, "--config", cluster.path("auth.json"))


def write(cluster, name, text):
    path = cluster.file(name)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def login(cluster, user, password, profile):
    ports = cluster.daemons()
    return cluster.dfs("login", user, "--password-file", password, "--auth", f"127.0.0.1:{ports['auth']['port']}", "--metadata",
                       f"127.0.0.1:{ports['meta']['port']}", "--ca", cluster.path("ca.pem"), profile=profile)


def test_accounts():
    with Cluster(data=3) as cluster:
        password = write(cluster, "ann.password", "correct horse\n")
        other = write(cluster, "other.password", "battery staple\n")
        ann = cluster.file("ann/profile.json")

        code, _, err = auth(cluster, "user", "add", "ann", "--scope", "rw:/home/ann r:/shared", "--password-file", password)
        expect(code == 0, f"user add while the server runs: {err.decode()}")
        code, _, err = auth(cluster, "user", "add", "ann", "--password-file", password)
        expect(code == 3 and b"EXISTS" in err, f"a second time: {err.decode()}")
        code, out, _ = auth(cluster, "user", "list", "--json")
        expect(code == 0 and {user["user"]: user["scope"] for user in json.loads(out)} ==
               {"admin": "rwa:/", "ann": "rw:/home/ann r:/shared"}, f"user list: {out.decode()}")

        code, _, err = login(cluster, "ann", other, ann)
        expect(code == 3 and b"LOGIN_FAILED" in err, f"a wrong password: {err.decode()}")
        code, _, err = login(cluster, "nobody", password, ann)
        expect(code == 3 and b"LOGIN_FAILED" in err, f"an unknown user: {err.decode()}")
        code, _, err = login(cluster, "ann", password, ann)
        expect(code == 0, f"login: {err.decode()}")
        expect(os.stat(ann).st_mode & 0o077 == 0, "the profile is its owner's")
        who = json.loads(cluster.good("whoami", "--json", profile=ann))
        expect(who["user"] == "ann" and who["scope"] == "rw:/home/ann r:/shared" and not who["expired"], f"whoami: {who}")

        cluster.good("put", "-", "home/ann/x", stdin=b"1", profile=ann)
        cluster.bad(3, "DENIED", "put", "-", "home/anna/x", stdin=b"1", profile=ann)
        cluster.bad(3, "DENIED", "put", "-", "shared/x", stdin=b"1", profile=ann)
        cluster.good("put", "-", "shared/x", stdin=b"2")
        expect(cluster.good("get", "shared/x", "-", profile=ann) == b"2", "the read scope")
        cluster.bad(3, "DENIED", "rm", "shared/x", profile=ann)

        folders_of_an_account(cluster, ann)
        stolen = cluster.file("stolen.json")
        with open(ann, encoding="utf-8") as file:
            thief = json.load(file)
        with open(cluster.path("profile.json"), encoding="utf-8") as file:
            mine = json.load(file)
        thief["certificate"], thief["key"] = cluster.path(mine["certificate"]), cluster.path(mine["key"])
        with open(stolen, "w", encoding="utf-8") as file:
            json.dump(thief, file)
        cluster.bad(3, "TOKEN_NOT_YOURS", "get", "home/ann/x", "-", profile=stolen)

        code, _, err = auth(cluster, "key", "rotate")
        expect(code == 0, f"key rotate: {err.decode()}")
        expect(cluster.good("get", "home/ann/x", "-", profile=ann) == b"1", "a token of the old key, after the rotation")
        expect(login(cluster, "ann", password, ann)[0] == 0, "login after the rotation")
        expect(cluster.good("get", "home/ann/x", "-", profile=ann) == b"1", "a token of the new key")

        kept, old = cluster.file("ann/kept.json"), cluster.file("ann/old.json")
        shutil.copy(ann, kept)
        with open(ann, encoding="utf-8") as file:
            without_login = {**json.load(file), "login": ""}
        with open(old, "w", encoding="utf-8") as file:
            json.dump(without_login, file)
        code, _, err = auth(cluster, "key", "rotate", "--now")
        expect(code == 0, f"key rotate --now: {err.decode()}")
        expect(login(cluster, "ann", password, ann)[0] == 0, "login after the old keys have ended")
        # The metadata server fetches keys at most once a second, and may just have done so.
        harness.wait_until(lambda: cluster.dfs("get", "home/ann/x", "-", profile=ann)[1] == b"1", 10,
                           "a token of the key that stands alone")
        cluster.bad(3, "TOKEN_", "get", "home/ann/x", "-", profile=old)
        expect(cluster.good("get", "home/ann/x", "-", profile=kept) == b"1", "dfs logs in again with the login that dfs login has kept")
        cluster.good("ls")  # with a password file in the profile, dfs logs in again

        code, _, _ = auth(cluster, "user", "passwd", "ann", "--password-file", other)
        expect(code == 0 and login(cluster, "ann", password, ann)[0] == 3 and login(cluster, "ann", other, ann)[0] == 0, "passwd")
        code, _, err = auth(cluster, "user", "passwd", "bob", "--password-file", other)
        expect(code == 3 and b"NOT_FOUND" in err, f"passwd of nobody: {err.decode()}")
        cluster.good("logout", profile=ann)
        cluster.bad(3, "TOKEN_MISSING", "get", "home/ann/x", "-", profile=ann)


def folders_of_an_account(cluster, ann):
    """All commands work in the folder of an account, which may not change those above it."""
    cluster.good("mkdir", "-p", "home/ann/new/deep", profile=ann)
    cluster.bad(3, "DENIED", "mkdir", "-p", "home/bob/new", profile=ann)
    os.makedirs(cluster.file("tree/empty"), exist_ok=True)
    cluster.good("put", "-r", cluster.file("tree"), "home/ann/new/", profile=ann)
    cluster.good("touch", "home/ann/new/file", profile=ann)
    cluster.good("get", "-r", "home/ann", cluster.file("all"), profile=ann)
    expect(sorted(os.listdir(cluster.file("all/new"))) == ["deep", "file", "tree"], "get -r")
    for words in (["home/ann/new"], ["-l", "home/ann/new"], ["-l", "-r", "home/ann/new/"], ["-r", "home/ann/new/"]):
        expect(b"home/ann/new/file" in cluster.good("ls", *words, profile=ann), f"ls {words}")
    expect(cluster.good("ls", profile=ann) == b"home/\nshared/\n" == cluster.good("ls", "/", profile=ann), "ls shows the way to the folders of the account")
    cluster.good("mv", "home/ann/new", "home/ann/old", profile=ann)
    cluster.good("rm", "-r", "home/ann/old", "--yes", profile=ann)
    expect(cluster.good("ls", "home/ann", profile=ann) == b"home/ann/x\n", "what is left")


def test_a_short_login_is_renewed():
    with Cluster(data=3, config=["login_lifetime=15s"]) as cluster:
        password, ann = write(cluster, "ann.password", "secret of ann\n"), cluster.file("ann/profile.json")
        expect(auth(cluster, "user", "add", "ann", "--password-file", password)[0] == 0, "user add")
        expect(login(cluster, "ann", password, ann)[0] == 0, "login")

        def expiry():
            cluster.good("ls", profile=ann)
            with open(ann, encoding="utf-8") as file:
                return int(json.load(file)["login"].split(".")[1])
        first = expiry()
        wait_until(lambda: expiry() > first, 60, "the refresh credential is replaced")


def test_without_the_server():
    with Cluster(data=3) as cluster:
        password = write(cluster, "bob.password", "secret of bob\n")
        profile = cluster.file("bob.json")
        cluster.stop("auth")
        code, _, err = auth(cluster, "user", "add", "bob", "--password-file", password)
        expect(code == 0, f"user add without the server: {err.decode()}")
        code, out, _ = auth(cluster, "user", "list")
        expect(code == 0 and b"bob" in out, "user list without the server")
        cluster.up()
        expect(login(cluster, "bob", password, profile)[0] == 0, "login with it")
        cluster.good("put", "-", "bob", stdin=b"1", profile=profile)
        code, _, err = auth(cluster, "user", "remove", "bob")
        expect(code == 0 and login(cluster, "bob", password, profile)[0] == 3, "user remove while it runs")


def test_plain_transport():
    """With `data_transport` plain, blocks leave out TLS. Everything works, also with a client that wants TLS, and `dfs status` says who can read them."""
    with Cluster(data=3, config=["data_transport=plain"]) as cluster:
        content = os.urandom(3_000_000)
        cluster.good("put", "-", "x", stdin=content)
        expect(cluster.good("get", "x", "-") == content, "what was put")
        with open(cluster.path("profile.json"), encoding="utf-8") as file:
            profile = json.load(file)
        expect(profile.pop("data_transport") == "plain", "the profile has the setting")
        other = cluster.path("tls.json")
        with open(other, "w", encoding="utf-8") as file:
            json.dump(profile, file)
        expect(cluster.good("get", "x", "-", profile=other) == content, "read by TLS")
        expect(b"data_transport is plain" in cluster.good("status"), "dfs status")


def test_deleted_files_are_written_again():
    with Cluster(data=3) as cluster:
        def stored():
            return [path for family in ("accounts", "keys") for path in glob.glob(cluster.path(f"auth/{family}-*[0-9]"))
                    if ".tmp-" not in path]

        cluster.good("put", "-", "x", stdin=b"1")
        for path in stored():
            os.remove(path)
        wait_until(lambda: len(stored()) == 2, 30, "the accounts and keys are on the disk again")
        cluster.kill("auth")
        cluster.up()
        expect(cluster.good("get", "x", "-") == b"1", "the account and its token still work")


def test_emptied_files_are_written_again():
    with Cluster(data=3) as cluster:
        cluster.good("put", "-", "x", stdin=b"1")
        secrets = {path: digest(path) for path in (cluster.path("root.secret"), cluster.path("data.secrets"))}
        emptied = [path for family in ("auth/accounts", "auth/keys", "meta/journal")
                   for path in glob.glob(cluster.path(f"{family}-*[0-9]"))]
        expect(len(emptied) >= 3, f"the files are found: {emptied}")
        for path in (*emptied, cluster.path("root.secret")):
            os.truncate(path, 0)
        os.remove(cluster.path("data.secrets"))
        wait_until(lambda: not any(os.path.exists(path) for path in emptied if "journal" not in path) and
                   "have been rewritten" in cluster.log("meta") and cluster.log("meta").count("recreated it") == 2,
                   60, "all files are written again")
        expect({path: digest(path) for path in secrets} == secrets, "the secrets are the same")
        expect(all(os.stat(path).st_mode & 0o077 == 0 for path in secrets), "only their owner can read them")
        cluster.kill("auth")
        cluster.kill("meta")
        cluster.up()
        expect(cluster.good("get", "x", "-") == b"1", "the account, its token and the file are still there")


def test_corrupt_files_are_written_again():
    with Cluster(data=3) as cluster:
        corrupt = [path for family in ("accounts", "keys") for path in glob.glob(cluster.path(f"auth/{family}-*[0-9]"))]
        expect(len(corrupt) == 2, f"the files are found: {corrupt}")
        for path in corrupt:
            with open(path, "r+b") as file:
                file.write(bytes(16))
        wait_until(lambda: not any(map(os.path.exists, corrupt)), 60, "both files are written again")
        cluster.kill("auth")
        cluster.up()
        code, out, err = auth(cluster, "user", "list")
        expect(code == 0 and b"admin" in out, f"the account survives a restart: {err.decode()}")


def test_missing_keys_are_reported():
    with Cluster(data=3) as cluster:
        keys = {name: cluster.daemons_file(name, "key") for name in ("auth", "meta")}
        for name, path in keys.items():
            os.rename(path, cluster.file(name + ".away"))
            os.kill(cluster.pid(name), signal.SIGHUP)
        wait_until(lambda: cluster.dfs("status")[1].count(b"cannot restart") == 2, 30, "the status misses both keys")
        expect("KEY_MISSING" in cluster.checks(), "the check has its released name")
        for name, path in keys.items():
            os.rename(cluster.file(name + ".away"), path)
        wait_until(lambda: "KEY_MISSING" not in cluster.checks(), 30, "the status finds them again")


def test_reload():
    """SIGHUP takes up new certificates and the log level; a bad configuration changes nothing."""
    with Cluster(data=3) as cluster:
        config = cluster.path("d1.json")
        shutil.copy(config, cluster.file("d1.json"))
        with open(config, encoding="utf-8") as file:
            changed = json.load(file)
        changed["log_level"] = "debug"
        with open(config, "w", encoding="utf-8") as file:
            json.dump(changed, file)
        cluster.kill("d1", signal.SIGHUP)
        wait_until(lambda: "reloaded the log level" in cluster.log("d1"), 10, "reload")
        cluster.good("put", "-", "x", stdin=b"1")
        wait_until(lambda: " debug " in cluster.log("d1"), 10, "debug lines")
        with open(config, "w", encoding="utf-8") as file:
            file.write("{")
        cluster.kill("d1", signal.SIGHUP)
        wait_until(lambda: "keeping the current configuration" in cluster.log("d1"), 10, "a bad configuration is refused")
        cluster.good("put", "-", "y", stdin=b"1")
        shutil.copy(cluster.file("d1.json"), config)


def test_audit():
    """The log says who has changed what, and from where."""
    with Cluster(data=1) as cluster:
        cluster.good("put", "-", "a", stdin=b"a")
        cluster.good("mv", "a", "b")
        cluster.good("rm", "b")
        cluster.good("restore", "b")
        cluster.good("node", "drain", "d1")
        cluster.bad(3, "LOGIN_FAILED", "login", "admin", "--password-file", cluster.path("ca.pem"))
        for name, words in (("meta", ("object=a: file renamed", "object=b: file removed", "object=b: file restored", ": data server drained")),
                            ("auth", ("status=LOGIN_FAILED user=admin from=127.0.0.1:",))):
            for each in words:
                wait_until(lambda name=name, each=each: any(" audit " in line and "user=admin from=127.0.0.1:" in line and each in line
                                                            for line in cluster.log(name).splitlines()), 5, f"{name} says: {each}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
