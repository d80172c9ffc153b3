"""Methods and a task that tag their Sentry scope, and then fail."""

import asyncio

from sentry_sdk import set_tag
from troupe import BlockingTask, Entity, NotFound, durable, task


class RangeError(Exception):
    pass


@task(attempts=1)
def job(t: BlockingTask) -> None:
    set_tag("in_job", "yes")
    raise RangeError("job")


class Box(Entity):
    @durable
    def decline(self) -> None:
        set_tag("in_decline", "yes")
        raise NotFound("no")

    @durable
    def bug(self) -> None:
        set_tag("in_bug", "yes")
        raise RangeError("bug")

    @durable(timeout=0.2)
    async def hang(self) -> None:
        set_tag("in_hang", "yes")
        await asyncio.sleep(60)

    @durable
    def work(self) -> None:
        self.start_task(job)
