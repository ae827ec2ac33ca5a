"""tests/mutants/table.py: a substitution survives refactoring, and one that has lost its place is reported."""

import unittest

from rig import Checkout

import table

ENTRY = "[m]\nbug = a bug\n{}\ncaught_by = unit\nrun = unit base/heap\n"
TWO = "static int one(int a)\n{\n    return a + 1;\n}\n\nint *two(int a,\n         int b)\n{\n    return a + 1;\n}\n"


class Substitutions(Checkout):
    def mutate(self, source: str, lines: str) -> str:
        self.write("core/any/name.c", source)
        self.write("a.mutants", ENTRY.format(lines))
        return table.Tree(str(self.top)).mutate(table.read(str(self.top))[0])["core/any/name.c"]

    def test_layout_and_comments_do_not_matter(self) -> None:
        self.assertEqual(self.mutate("/* a<b */ if (a /* why */\n    < b) f();", "find = a<b\nreplace = a <=\n  b"),
                         "/* a<b */ if (a <=\nb) f();")

    def test_a_function_breaks_a_tie(self) -> None:
        self.assertEqual(self.mutate(TWO, "in = two\nfind = + 1\nreplace ="), TWO[:-7] + ";\n}\n")

    def test_mistakes_are_reported(self) -> None:
        for source, lines, words in ((TWO, "find = a + 1\nreplace = a", "occurs 2 times: one .* two"),
                                     ("aa + 12", "find = a + 1\nreplace = a", "does not occur"),
                                     ("a + 1", "find = a + 1\nreplace = a+1", "changes nothing"),
                                     ("a + 1", "find = a +\nreplace = b\nfind = + 1\nreplace = c", "overlap"),
                                     ("a + 1", "find = a + 1", "needs bug, find, replace"),
                                     ("a + 1", "fnid = a", "a.mutants:3: unexpected key")):
            with self.assertRaisesRegex(table.Mistake, words):
                self.mutate(source, lines)


if __name__ == "__main__":
    unittest.main()
