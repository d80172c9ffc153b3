"""The tables as `old-app setup` makes them, as far as the back office uses them: apply with --fake-initial."""

from django.db import migrations, models


def table(model, db_table, **fields):
    common = {
        "id": models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID"),
        "created_at": models.DateTimeField(auto_now_add=True),
        "updated_at": models.DateTimeField(auto_now=True),
    }
    return migrations.CreateModel(model, list({**common, **fields}.items()), options={"db_table": db_table})


class Migration(migrations.Migration):
    initial = True
    operations = [
        table(
            "Venue",
            "venues",
            name=models.TextField(),
            city=models.TextField(),
            country=models.CharField(max_length=2),
            capacity=models.IntegerField(null=True, blank=True),
            price_cents=models.IntegerField(null=True, blank=True),
            currency=models.CharField(max_length=3, null=True, blank=True),
        ),
        table("User", "users", email=models.EmailField(max_length=255), name=models.TextField(null=True, blank=True)),
        table(
            "Booking",
            "bookings",
            venue=models.ForeignKey("office.Venue", models.PROTECT),
            user=models.ForeignKey("office.User", models.PROTECT),
            starts_at=models.DateTimeField(),
            status=models.TextField(default="booked", choices=[(one, one) for one in ("booked", "paid", "cancelled")]),
        ),
    ]
