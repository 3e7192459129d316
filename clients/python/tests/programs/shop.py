"""A Django site whose counter loses updates unless the lock works."""

import time

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import HttpResponse
from django.urls import path

import conch

settings.configure(
    ALLOWED_HOSTS=["127.0.0.1"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "db"}},
    DEBUG_PROPAGATE_EXCEPTIONS=True,
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
)
peers = conch.Conch(lazy=True)


def orders():
    return connection.cursor().execute("pragma user_version").fetchone()[0]


def order(request):
    with peers.lock("orders", wait=60):
        number = orders() + 1
        time.sleep(0.005)
        connection.cursor().execute(f"pragma user_version = {number}")
    return HttpResponse(str(number))


urlpatterns = [path("order", order), path("count", lambda request: HttpResponse(str(orders())))]
application = get_wsgi_application()


def connected():
    """Return the site after it has taken a lock, so that --preload forks a client in use."""
    peers.lock("start", wait=60).release()
    return application
