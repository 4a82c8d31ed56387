"""The application's table."""

from django.db import models


class Order(models.Model):
    """An order. The worker sets `is_booked`."""

    is_booked = models.BooleanField(default=False)
