"""Test entities in virtual time.

    with World(Venue, Guest) as world:
        opera = world(Venue, "opera")
        opera.book(seat=7, guest="ann")
        with pytest.raises(AlreadyExists):
            opera.book(seat=7, guest="bob")
        world.advance(minutes=15)
        assert 7 in opera.free()

Entities run on a real node with an in-memory store, so commits, request IDs, reminders, restarts
and moves work as in production. Methods run in the test's thread, so breakpoints and mocks work. A
method's exception becomes the cause of the error that the test receives.
"""

from .tasks import Output, PendingTask
from .watchers import QueryWatcher, Watcher
from .world import Begun, Participant, Published, Reminder, Sent, Unsent, World

__all__ = [
    "Begun",
    "Output",
    "Participant",
    "PendingTask",
    "Published",
    "QueryWatcher",
    "Reminder",
    "Sent",
    "Unsent",
    "Watcher",
    "World",
]
