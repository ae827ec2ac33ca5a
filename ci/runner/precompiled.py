"""Removes CMake's precompiled header from a compiler command, for tools that must read the headers themselves."""

from __future__ import annotations

import re

# gcc's options, then clang's.
OPTIONS = re.compile(r' -Winvalid-pch| (?:-Xclang )?-include(?:-pch)? (?:-Xclang )?(?:"[^"]*|\S*)cmake_pch\.h\S*')


def without_precompiled(command: str) -> str:
    return OPTIONS.sub("", command)
