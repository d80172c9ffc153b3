"""The application of the query tests."""

from troupe import Entity, Index, durable

INDEXES = {
    "by_city": Index(by="city", order="starts", fields=["title"]),
    "by_title": Index(order=["title", "starts"]),
    "notes": Index(where="note", fields=["note"]),
}


class Concert(Entity, indexes=INDEXES):
    city: str = ""
    starts: int = 0
    title: str = ""
    note: str = ""

    @durable
    def put(self, city: str, starts: int = 0, title: str = "", note: str = "") -> None:
        self.city, self.starts, self.title, self.note = city, starts, title, note
