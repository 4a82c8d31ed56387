"""The settings. The binding names the database, and libpq reads the password from PGPASSWORD."""

import os
import secrets

HOST, PORT = os.environ["DB_HOST"], os.environ["DB_PORT"]

SECRET_KEY = secrets.token_hex()
ALLOWED_HOSTS = ["shop.example"]
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
SECURE_SSL_REDIRECT = True
MIDDLEWARE = ["django.middleware.security.SecurityMiddleware", "django.middleware.common.CommonMiddleware"]
INSTALLED_APPS = ["shop"]
ROOT_URLCONF = "shop.urls"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "shop", "HOST": HOST, "PORT": PORT}}
CELERY_BROKER_URL = f"sqla+postgresql://shop@{HOST}:{PORT}/postgres"
