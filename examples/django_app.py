"""Django's migrations, ORM and sessions on a throw-away node, through its own PostgreSQL backend."""

from secrets import token_hex
from urllib.parse import urlsplit

import django
import sharddb
from django.conf import settings
from django.core.management import call_command
from django.db import transaction
from django.db.models import Count
from django.test import Client


def configure(url: str) -> None:
    parts = urlsplit(url)
    database = {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": parts.hostname,
        "PORT": parts.port,
        "USER": parts.username,
        "NAME": parts.path.removeprefix("/"),
    }
    settings.configure(
        DATABASES={"default": database},
        INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions"],
        SECRET_KEY=token_hex(),
    )
    django.setup()


def sign_up(name: str, password: str) -> None:
    # Models can be imported only after the setup.
    from django.contrib.auth.models import Group, User

    with transaction.atomic():
        editors, _ = Group.objects.get_or_create(name="editors")
        User.objects.create_user(name, password=password).groups.add(editors)

    assert Client().login(username=name, password=password)
    assert Group.objects.annotate(members=Count("user")).get(members=1) == editors
    print(name, "is logged in, and the only editor")


if __name__ == "__main__":
    with sharddb.start() as node:
        configure(node.url)
        call_command("migrate")
        sign_up("ada", token_hex())
