"""Creates the table of orders."""

from django.db import migrations, models


class Migration(migrations.Migration):
    operations = (
        migrations.CreateModel("Order", [("id", models.AutoField(primary_key=True)), ("is_booked", models.BooleanField(default=False))]),
    )
