"""Answers the queries of docs/guides/migrating.md and migrating_questions.sql from entities' states, without SQL."""
from collections import Counter, defaultdict
from datetime import datetime, timezone

NEW_YEARS_EVE = "2098-12-31T20:00Z"


def bookings_of(venue):
    """Return a venue's bookings by their slots."""
    return {one["slot"]: one["booking"] for one in venue.get("slots", []) if one.get("booking")}


def answers(venues, users, waitlists):
    """Return the rows of each answer. The arguments have states by their ids, in ascending order."""
    places = {id: venue["place"] for id, venue in venues.items()}
    booked = {id: bookings_of(venue) for id, venue in venues.items()}
    gigs = {id: [gig["slot"] for gig in user.get("gigs", [])] for id, user in users.items()}
    revenue, unpaid, prices = Counter(), Counter(), defaultdict(list)
    for id, place in places.items():
        prices[place["country"]].append(int(place["price_minor"]))
        for booking in booked[id].values():
            if payment := booking.get("payment"):
                paid = datetime.fromtimestamp(int(payment["paid_at_ms"]) / 1000, timezone.utc)
                revenue[f"{paid:%Y-%m}"] += int(payment["amount_minor"])
            else:
                unpaid[place["country"]] += int(place["price_minor"])

    def distance(place):
        return abs(complex(place["latitude"] - 48.58, (place["longitude"] - 7.75) * 0.66))

    return [
        [(place["name"],) for id, place in places.items() if place["name"].startswith("Paris Hall") and NEW_YEARS_EVE in booked[id]],
        sorted(revenue.items()),
        [(country, len(its), min(its), max(its)) for country, its in sorted(prices.items())],
        sorted(((id, len(its)) for id, its in booked.items()), key=lambda row: -row[1])[:5],
        [(id,) for id, place in places.items() if place["country"] == "FR" and NEW_YEARS_EVE not in booked[id]],
        sorted(unpaid.items()),
        [(id,) for id, slots in gigs.items() if not slots],
        [(id,) for id, slots in gigs.items() if len(set(slots)) < len(slots)],
        [(place["name"],) for place in sorted(places.values(), key=distance)[:6]],
        [(places[id]["name"], entry["slot"], users[int(entry["user"])]["profile"]["name"])
         for id, waitlist in waitlists.items() for entry in waitlist["entries"]],
    ]
