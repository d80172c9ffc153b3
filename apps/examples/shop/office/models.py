"""The old tables as Django's models."""

from django.db import models


class Stamped(models.Model):
    created_at = models.DateTimeField(auto_now_add=True)
    updated_at = models.DateTimeField(auto_now=True)

    class Meta:
        abstract = True


class Venue(Stamped):
    name = models.TextField()
    city = models.TextField()
    country = models.CharField(max_length=2)
    capacity = models.IntegerField(null=True, blank=True)
    price_cents = models.IntegerField(null=True, blank=True)
    currency = models.CharField(max_length=3, null=True, blank=True)
    seated = models.IntegerField(null=True, blank=True)

    class Meta:
        db_table = "venues"

    def __str__(self):
        return self.name


class User(Stamped):
    email = models.EmailField(max_length=255)
    name = models.TextField(null=True, blank=True)

    class Meta:
        db_table = "users"

    def __str__(self):
        return self.name or self.email


class Booking(Stamped):
    venue = models.ForeignKey(Venue, models.PROTECT)
    user = models.ForeignKey(User, models.PROTECT)
    starts_at = models.DateTimeField()
    status = models.TextField(default="booked", choices=[(one, one) for one in ("booked", "paid", "cancelled")])

    class Meta:
        db_table = "bookings"
