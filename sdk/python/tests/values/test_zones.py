"""Former names of time zones work on a system that has no files for them."""

import unittest
import zoneinfo
from datetime import datetime, timedelta

import packages  # noqa: F401

from troupe.values.scalars import read_datetime


class Zones(unittest.TestCase):
    def test_the_dependency_supplies_a_former_name(self) -> None:
        self.addCleanup(zoneinfo.reset_tzpath)
        zoneinfo.reset_tzpath([])
        moment = read_datetime(datetime, True, "2030-01-01T00:00:00+05:30[Asia/Calcutta]")
        self.assertEqual("Asia/Calcutta", str(moment.tzinfo))
        self.assertEqual(timedelta(hours=5.5), moment.utcoffset())
        with self.assertRaisesRegex(ValueError, "unknown time zone Sea/Ys"):
            read_datetime(datetime, True, "2030-01-01T00:00:00+05:30[Sea/Ys]")
