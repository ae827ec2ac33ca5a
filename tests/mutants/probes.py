"""Instruments unmutated code, so that a run reports the places where a mechanical mutant could affect it."""

from __future__ import annotations

import re

# Always true. It prints its number at the 1st, 2nd, 4th ... time that the condition holds.
PRELUDE = r"""extern int dprintf(int, const char *, ...);
#define PROBE(number, ...) \
    ({ static unsigned long n_; if ((__VA_ARGS__) && (n_++, (n_ & (n_ - 1)) == 0)) dprintf(2, "@%d\n", number); 1; })
#line 1
"""
REPORT = re.compile(r"^@(\d+)$", re.M)

TOKEN = re.compile(r"\w+|&&|\|\||[<>=!]=|\S")
SEPARATORS = {",", ";", "?", ":", "=", "return"}
LOGICAL = {"&&", "||"}
SIDE_EFFECT = re.compile(r"\w\(|\+\+|--| [-+|&]?= ")
CONSTANT_STORE = re.compile(r"(\S+) = (true|false|NULL|\d+);")


def operand_start(code: str, at: int, separators: set[str]) -> int:
    depth = 0
    for token in reversed(list(TOKEN.finditer(code, code.rfind(";", 0, at) + 1, at))):
        depth += (token[0] in ")]}") - (token[0] in "([{")
        if depth < 0 or (depth == 0 and token[0] in separators):
            break
        at = token.start()
    return at


def operand_end(code: str, at: int) -> int:
    depth = 0
    for token in TOKEN.finditer(code, at):
        depth += (token[0] in "([{") - (token[0] in ")]}")
        if depth < 0 or (depth == 0 and token[0] in SEPARATORS | LOGICAL):
            break
        at = token.end()
    return at


def probe(source: str, code: str, number: int, start: int, end: int) -> tuple[int, str]:
    """Where to insert what. A bound matters only with equal operands, and a store only if it changes the value."""
    old = code[start:end].strip()
    if old in LOGICAL:
        return operand_start(code, start, SEPARATORS), f"PROBE({number}, 1) && "
    if old in ("<", "<=", ">", ">=", "==", "!="):
        left, right = operand_start(code, start, SEPARATORS | LOGICAL), operand_end(code, end)
        is_bound = old[0] in "<>" and not SIDE_EFFECT.search(code, left, right)
        condition = f"({source[left:start]}) == ({source[end:right]})" if is_bound else "1"
        return left, f"PROBE({number}, {condition}) && "
    if not old.endswith(";"):
        return start, f"PROBE({number}, 1), "
    store = CONSTANT_STORE.fullmatch(old)
    condition = f"{store[1]} != {store[2]}" if store and not SIDE_EFFECT.search(store[1]) else "1"
    return start, f"if (!PROBE({number}, {condition})) {{}} else "


def instrument(source: str, code: str, spans: dict[int, tuple[int, int]]) -> str:
    """`code` is `source` with comments and literals blanked out. `spans` has what each mutant replaces."""
    for at, text in sorted((probe(source, code, number, *span) for number, span in spans.items()), reverse=True):
        source = source[:at] + text + source[at:]
    return PRELUDE + source
