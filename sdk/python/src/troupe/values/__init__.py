"""Values as JSON and back, by their type hints. ``hints.hint_of`` is the way in."""
