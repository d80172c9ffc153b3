"""Pages to list and change venues, users and bookings."""

from django.contrib import admin

from .models import Booking, User, Venue

admin.site.register(
    Venue, list_display=["name", "country", "capacity", "seated", "updated_at"], list_filter=["country"]
)
admin.site.register(User, list_display=["name", "email", "updated_at"])
admin.site.register(Booking, list_display=["starts_at", "venue", "user", "status"], list_filter=["status", "venue"])
