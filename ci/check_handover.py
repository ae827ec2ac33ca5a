#!/usr/bin/env python3
"""Checks that the handover of a mount accounts for every field of the structures that it carries.

    ci/check_handover.py    0: each field is used in core/files/handover, or listed there as omitted; 1: some are not

A structure is carried if a function `carry_NAME` takes it after the codec, or if a comment begins "Omitted from NAME:".
Each further line of that comment has a reason, a colon and fields, or continues the fields.
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
# Containers, of which the content is carried and not the fields.
OPAQUE = {"dfs_id", "dfs_list", "files_extents", "files_exclusions"}
COMMENT = re.compile(r"/\*.*?\*/", re.S)


def declared_fields(headers: str, struct: str) -> set[str]:
    if struct.startswith("dfs_w_"):
        macro = re.findall(rf"#define DFS_FIELDS_{struct[6:].upper()}\(.*?\)((?:.*\\\n)*.*)", headers)[0]
        return set(re.findall(r"\bS, (\w+)", macro))
    body = re.findall(rf"^struct {struct} {{(.*?)^}};", headers, re.S | re.M)[0]
    body = re.sub(r"\(\*(\w+)\)\(.*?\)", r"\1", body, flags=re.S)
    return set(re.findall(r"(\w+)\s*[,;]", re.sub(r"{.*?}|\[.*?\]", "", body, flags=re.S)))


def complaints(headers: str, source: str) -> list[str]:
    code = COMMENT.sub("", source)
    omitted = {struct: set(re.findall(r"\w+", re.sub(r".*:", "", text)))
               for struct, text in re.findall(r"Omitted from (\w+):(.*?)\*/", source, re.S)}
    carried = set(re.findall(r"void \w*carry_\w+\(struct files_codec \*codec, struct (\w+) \*", code))
    found = []
    for struct in sorted((carried | set(omitted)) - OPAQUE):
        variables = "|".join(set(re.findall(rf"struct {struct} \*(\w+)", code)))
        used = set(re.findall(rf"\b(?:{variables})->(\w+)", code))
        fields = declared_fields(headers, struct)
        found += [f"{struct}.{field} is neither carried nor listed as omitted"
                  for field in sorted(fields - used - omitted.get(struct, set()))]
        found += [f"{struct} has no field {field}" for field in sorted(omitted.get(struct, set()) - fields)]
    return found


def main() -> int:
    headers = COMMENT.sub("", "\n".join(path.read_text() for path in sorted(ROOT.glob("core/**/*.h"))))
    found = [f"{path.relative_to(ROOT)}: {complaint}; see core/files/handover/README.md"
             for path in sorted(ROOT.glob("core/files/handover/*.c"))
             for complaint in complaints(headers, path.read_text())]
    planted = headers.replace("struct files_node {", "struct files_node { bool planted;")
    if not complaints(planted, (ROOT / "core/files/handover/nodes.c").read_text()):
        found.append("ci/check_handover.py has missed a planted field")
    for line in found:
        print(line)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
