"""State counts may drift, but bounds may not."""
import unittest

from support.state_counts import agree

ROW = ["crashes 1", "exhaustive", "1,000"]


class Agree(unittest.TestCase):
    def test_counts_agree_within_a_factor_of_two(self) -> None:
        for count, expected in {"0": False, "499": False, "500": True, "2,000": True, "2,001": False, "unknown": False}.items():
            with self.subTest(count):
                self.assertEqual(agree(ROW, [*ROW[:2], count]), expected)
                self.assertEqual(agree([*ROW[:2], count], ROW), expected)

    def test_other_bounds_and_missing_rows_differ(self) -> None:
        for other in ["crashes 2", *ROW[1:]], [ROW[0], "10 walks", ROW[2]], None:
            self.assertFalse(agree(ROW, other))
            self.assertFalse(agree(other, ROW))
