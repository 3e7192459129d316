"""The application for Django. Like any view, it imports shop.leader before the workers start."""

from django.conf import settings
from django.core.asgi import get_asgi_application
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

from shop.views import charge_view
from shop.work import started


def charge(request, customer):
    text, status = charge_view(customer)
    return HttpResponse(text, status=status)


urlpatterns = [
    path("charge/<customer>", charge),
    path("started", lambda request: HttpResponse(str(started()))),
]
settings.configure(ALLOWED_HOSTS=["127.0.0.1"], ROOT_URLCONF=__name__, TIME_ZONE="UTC")
wsgi, asgi = get_wsgi_application(), get_asgi_application()
