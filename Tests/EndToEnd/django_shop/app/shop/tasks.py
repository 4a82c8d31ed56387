"""The worker's task. PostgreSQL is the broker too."""

import os

from celery import Celery
from django.apps import apps

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop.settings")
app = Celery("shop")
app.config_from_object("django.conf:settings", namespace="CELERY")


@app.task
def book(number: int) -> None:
    apps.get_model("shop", "Order").objects.filter(id=number).update(is_booked=True)
