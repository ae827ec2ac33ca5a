#!/usr/bin/env python3
"""Keys with control characters, which are stored as private-use characters."""

import random
import sys
import urllib.parse
from xml.etree import ElementTree

import harness
from harness import expect
from s3 import begin_upload
from s3_harness import S3Cluster, quote

COVERS = ["core/s3/format/*", "core/s3/operations/*"]
TIER = "gate"
ESCAPES = {code: 0x10FF00 + code for code in (*range(1, 32), 127)}
BEYOND_XML = {code: escape for code, escape in ESCAPES.items() if chr(code) not in "\t\n\r\x7f"}
LETTERS = "\x01\n\r\x1f!a~\x7fä\U0010FF00\U0010FF41\U0010FFFF"


def path_of(key):
    return "/bucket/" + urllib.parse.quote(key)


def page(client, parameters):
    """The keys, the common prefixes, and the next marker if it is truncated."""
    query = "&".join(f"{name}={quote(str(value))}" for name, value in parameters.items())
    root = ElementTree.fromstring(client.request("GET", f"/bucket?{query}").expect(200).body)
    decode = urllib.parse.unquote if "encoding-type" in parameters else str
    return [[decode(element.text) for element in root.findall(path)]
            for path in ("*/{*}Key", "*/{*}Prefix", "{*}NextMarker")]


def expected_page(keys, parameters):
    prefix, delimiter, limit = parameters["prefix"], parameters["delimiter"], parameters["max-keys"]
    entries = {}
    for key in (key for key in keys if key.startswith(prefix)):
        end = key.find(delimiter, len(prefix)) if delimiter else -1
        name = key if end < 0 else key[:end + len(delimiter)]
        entries[name if "encoding-type" in parameters else name.translate(BEYOND_XML)] = end >= 0
    names = sorted(name for name in entries if name > parameters["marker"])
    return [[name for name in names[:limit] if not entries[name]], [name for name in names[:limit] if entries[name]],
            [names[limit - 1]] if len(names) > limit else []]


def test_both_forms_name_one_object():
    with S3Cluster() as cluster:
        client = cluster.client
        for key in ("Icon\r", "a\x01/\n\x7f"):
            stored = key.translate(ESCAPES)
            target, body = begin_upload(client, path_of(key))
            expect(page(client, {"uploads": "", "prefix": key, "encoding-type": "url"})[0] == [key], "no such upload")
            client.request("POST", target.replace(path_of(key), path_of(stored)), body).expect(200)
            for form in (key, stored):
                expect(client.request("GET", path_of(form)).body == b"part", f"{form!r} differs")
                expect(page(client, {"prefix": form, "encoding-type": "url"})[0] == [form], f"{form!r} is not listed")
            batch = f"<Delete><Object><Key>{key}</Key></Object></Delete>".replace("\r", "&#xD;")
            client.request("POST", "/bucket?delete", batch.encode()).expect(200)
            client.request("HEAD", path_of(stored)).expect(404)
        client.request("PUT", path_of("\n" * 300)).expect(400, "KeyTooLongError")


@harness.tier("soak")
def test_listings_are_sorted_by_what_they_show():
    dice = random.Random(1)

    def word():
        return "".join(dice.choices(LETTERS[:dice.choice((7, len(LETTERS)))], k=dice.randint(1, 3)))

    longest = "a" * (1024 - len("s3/bucket/") - 4)
    keys = sorted({dice.choice(("", "", "a/", "a\r/", word() + "/")) + word() + dice.choice(("", "", "", "/"))
                   for _ in range(600)} | {longest + end for end in ("\r", "a", *(f"aa{n:02}" for n in range(30)))})
    with S3Cluster() as cluster:
        for key in keys:
            cluster.client.request("PUT", path_of(key)).expect(200)
        for _ in range(600):
            near = dice.choice(keys)
            parameters = {"prefix": near[:dice.choice((0, 0, 1, 2, 3))], "max-keys": dice.choice((1, 2, 5, 40)),
                          "delimiter": dice.choice(("", "", "/", "/", "\n", "a", "\x01")),
                          "marker": dice.choice(("", near, near[:-1] + word())),
                          **dice.choice(({}, {"encoding-type": "url"}))}
            for _ in range(4):
                got, wanted = page(cluster.client, parameters), expected_page(keys, parameters)
                expect(got == wanted, f"{parameters}: {got} instead of {wanted}")
                if not got[2]:
                    break
                parameters["marker"] = got[2][0]


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
