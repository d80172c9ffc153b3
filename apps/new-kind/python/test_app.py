"""Tests the kind `sample` in a World: a simulated node with a virtual clock."""

import unittest

from troupe import InvalidArgument, PermissionDenied
from troupe.test import World

from app import Sample


class SampleTest(unittest.TestCase):
    def test_text_survives_a_crash(self) -> None:
        with World(Sample) as world:
            one = world(Sample, "1", caller="ann")
            self.assertEqual(one.write(text="hello"), 1)
            with self.assertRaises(InvalidArgument):
                one.write(text="")
            world.crash()  # restarts the node; saved state survives
            self.assertEqual(one.show(), "hello")

    def test_only_the_author_sees_the_previous_text(self) -> None:
        with World(Sample) as world:
            ann = world(Sample, "1", caller="ann")
            bob = world(Sample, "1", caller="bob")
            bob.write(text="draft")
            ann.write(text="hello")
            self.assertEqual(ann.previous(), "draft")
            with self.assertRaises(PermissionDenied):
                bob.previous()
