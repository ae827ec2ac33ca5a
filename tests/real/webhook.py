#!/usr/bin/env python3
"""The setting webhook, with real control agents and a chat service on the loopback interface."""

from __future__ import annotations

import http.server
import json
import os
import sys
import threading
import time
from typing import Any

import harness
from control import Site
from etcd_rig import is_installed
from harness import expect, program, run, wait_until

COVERS = ["apps/control/webhook.*", "apps/control/post.*", "apps/control/view.*", "apps/common/status/alarms.*",
          "apps/common/status/chat.*", "core/meta/admin/webhook.*"]
TIER = "gate"

SECRET = "s3cret"


class Chat(http.server.ThreadingHTTPServer):
    """Accepts messages at `url` while `code` is 200."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/hooks/{SECRET}"
        self.code = 200
        self.messages: list[Any] = []
        os.environ["no_proxy"] = "127.0.0.1"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def keys(self, kind: str) -> list[str]:
        return [problem["key"] for message in self.messages for problem in message[kind]]

    def wait_for(self, kind: str, key: str) -> None:
        wait_until(lambda: key in self.keys(kind), 60, f"{key} has {kind}")


class Handler(http.server.BaseHTTPRequestHandler):
    server: Chat

    def do_POST(self) -> None:
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        code = self.server.code if self.path == f"/hooks/{SECRET}" else 404
        if code == 200 and self.headers.get_content_type() == "application/json":
            self.server.messages.append(message)
        self.send_error(code, self.path)  # some services repeat the URL

    def log_message(self, *_: Any, **__: Any) -> None:
        pass


def dfs(site: Site, *words: str, stdin: str = "") -> tuple[int, str]:
    code, out, err = run(program("dfs"), *words, "--profile", site.top / "profile.json", stdin=stdin.encode())
    return code, (out + err).decode()


def test_one_host() -> None:
    """Without a data server, the cluster has the problem NO_SERVERS from the start."""
    with Chat() as chat, Site() as site:
        host = site.start()
        code, said = dfs(site, "config", "set", "webhook", f"chat/{SECRET}")
        expect(code == 2 and "expected a URL" in said and SECRET not in said, f"exit {code}: {said}")
        site.client("config", "set", "webhook", chat.url + "x")
        wait_until(lambda: "HTTP status 404" in dfs(site, "status")[1], 30, "a wrong URL fails the status")
        shown = dfs(site, "status", "--json")[1]

        shown += dfs(site, "config", "set", "webhook", "-", stdin=chat.url + "\n")[1]
        wait_until(lambda: chat.messages, 30, "the first message arrives")
        expect("now receives" in chat.messages[0]["text"], f"{chat.messages}")
        chat.wait_for("began", "NO_SERVERS/")
        expect("WEBHOOK_FAILED" not in dfs(site, "status")[1], "the check has cleared")
        state = host.etc / "webhook.state"
        wait_until(lambda: "NO_SERVERS" in state.read_text(), 30, "the agent stores what it has sent")

        host.kill("control")
        host.start("control")
        host.kill("meta")
        chat.code = 503
        wait_until(lambda: "HTTP status 503" in host.log("control"), 40, "the agent reports that there is no leader")
        chat.code = 200
        chat.wait_for("began", "NO_LEADER/")
        expect(chat.keys("began") == ["NO_SERVERS/", "NO_LEADER/"] and not chat.keys("ended"), f"{chat.messages}")

        host.start("meta")
        shown += site.client("config", "list") + host.log("meta") + host.log("control")
        expect(SECRET not in shown and state.stat().st_mode & 0o077 == 0, f"the URL is a secret: {shown}")
        expect(site.client("config", "get", "webhook") == chat.url + "\n", "an administrator can read it")
        site.client("config", "unset", "webhook")
        wait_until(lambda: SECRET not in state.read_text(), 30, "the agent forgets it")


@harness.tier("soak")
def test_three_hosts() -> None:
    if not is_installed():
        raise harness.Skipped("etcd is not installed")
    with Chat() as chat, Site() as site:
        first = site.start()
        hosts = [first, site.host("h2").join(first), site.host("h3").join(first)]
        first.wait_for_voters(3)
        site.client("config", "set", "webhook", chat.url)
        chat.wait_for("began", "NO_SERVERS/")
        wait_until(lambda: all("NO_SERVERS" in (host.etc / "webhook.state").read_text() for host in hosts), 30,
                   "every agent has the ledger")

        sender = next((host for host in hosts if host.name == chat.messages[-1]["sender"]), first)
        sender.kill()
        wait_until(lambda: any(key.startswith("HOST_DOWN/") for key in chat.keys("began")), 60,
                   "another agent reports the sender's death")
        (down,) = (key for key in chat.keys("began") if key.startswith("HOST_DOWN/"))
        sender.start()
        chat.wait_for("ended", down)

        for host in hosts:
            host.kill("meta")
        chat.wait_for("began", "NO_LEADER/")
        time.sleep(40)  # the other agents' turns pass
        for host in hosts:
            host.start("meta")
        chat.wait_for("ended", "NO_LEADER/")
        print("\n\n".join(message["text"] for message in chat.messages))
        expect(len(set(chat.keys("began"))) == len(chat.keys("began")), "no problem is sent twice")
        expect("NO_SERVERS/" not in chat.keys("ended"), "a new leader ends nothing")
        expect(sum("now receives" in message["text"] for message in chat.messages) == 1, "there is one first message")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
