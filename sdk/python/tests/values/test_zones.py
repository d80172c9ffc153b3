"""Former names of time zones work without files of their own."""

import shutil
import tempfile
import unittest
import zoneinfo
from datetime import datetime, timedelta
from pathlib import Path

from troupe.values.zones import zone_named


class Zones(unittest.TestCase):
    def test_a_link_needs_no_file(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            shutil.copyfile("/usr/share/zoneinfo/Asia/Kolkata", Path(folder, "Atlantis"))
            Path(folder, "tzdata.zi").write_text("Z Atlantis 0 - A\nL Atlantis Sea/Mu\n", "utf-8")
            self.addCleanup(zoneinfo.reset_tzpath)
            zoneinfo.reset_tzpath([folder])
            moment = datetime(2030, 1, 1, tzinfo=zone_named("Sea/Mu"))
            self.assertEqual(timedelta(hours=5.5), moment.utcoffset())
            self.assertRaises(KeyError, zone_named, "Sea/Ys")
