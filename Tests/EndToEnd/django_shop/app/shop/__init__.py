"""A Django application that takes orders. A Celery worker books them."""
