"""The three tiers: quick (ci/test), gate (ci/test --gate) and soak (ci/test --all and ci/soak).

Each test names its tier where it is defined. A tier also runs the tests of those before it.
"""

from __future__ import annotations

import change
import suite
from schedule import TIERS, Test

BUDGETS_S = {"quick": 600, "gate": 3200}  # of CPU time in a fresh clone


def is_due(test: Test, tier: str, changed: set[str] | None) -> bool:
    """`changed`: None if it is unknown."""
    if TIERS.index(test.tier) <= TIERS.index(tier):
        return True
    is_affected = changed is None or any(suite.matches(path, test.sources) for path in changed)
    return tier == "gate" and bool(test.sources) and is_affected


def tests(tier: str, base: str) -> list[Test]:
    """The tests of the quick tier or the gate. `base`: where the change starts; "": unknown."""
    changed = change.changed(base) if base else None
    due = [test for test in suite.everything(base) if is_due(test, tier, changed)]
    replaced = {name for test in due for name in test.replaces}
    kept = [test for test in due if test.name not in replaced]
    # What a check of paths reads depends on the tests that run.
    return [suite.paths(test.tier, kept) if test.name in suite.PATH_CHECKS.values() else test for test in kept]
