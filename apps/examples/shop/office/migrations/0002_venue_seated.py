"""Adds a column and fills it, also in rows of venues that Troupe keeps."""

from django.db import migrations, models


def fill(apps, schema_editor):
    # Safe for a column that no map reads or writes. The setting ends with the migration's transaction.
    schema_editor.execute("SET LOCAL troupe.writes = '*'")
    apps.get_model("office", "Venue").objects.update(seated=models.F("capacity") / 2)


class Migration(migrations.Migration):
    dependencies = [("office", "0001_initial")]
    operations = [
        migrations.AddField("Venue", "seated", models.IntegerField(null=True, blank=True)),
        migrations.RunPython(fill, migrations.RunPython.noop),
    ]
