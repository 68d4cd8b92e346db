"""Django with its cache and its sessions in the server: django_site.py BACKEND URL

BACKEND is the class of the cache: Django's own, or that of django-redis. The
checks are those of doc.go; requests go through the whole of Django.
"""
import sys

import django
from django.conf import settings
from django.core.cache import cache, caches
from django.http import JsonResponse
from django.test import Client
from django.urls import path
from redis.exceptions import AuthenticationError, OutOfMemoryError

from checks import ask, equal, raises, run, within

BACKEND, URL = sys.argv[1:]
OWN = BACKEND.startswith("django.")

settings.configure(
    ALLOWED_HOSTS=["*"],
    CACHES={
        "default": {"BACKEND": BACKEND, "LOCATION": URL, "KEY_PREFIX": "site"},
        "stranger": {"BACKEND": BACKEND, "LOCATION": URL.replace(":secret@", "")},
    },
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
    ROOT_URLCONF=__name__,
    SECRET_KEY="of no worth",
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
)


def visit(request):
    request.session["visits"] = request.session.get("visits", 0) + 1
    return JsonResponse({"visits": request.session["visits"]})


urlpatterns = [path("", visit)]
django.setup()
browser = Client()


def visits():
    return browser.get("/").json()["visits"]


def check_password():
    raises(AuthenticationError, "", lambda: caches["stranger"].get("x"))


def check_cache():
    cache.set("a", {"deep": [1, 2.5, None]}, timeout=60)
    equal(cache.get("a"), {"deep": [1, 2.5, None]})
    equal(cache.add("a", 1), False)
    equal(cache.get("none", "default"), "default")
    cache.set_many({"b": 2, "c": 3})
    equal(cache.get_many(["b", "c", "none"]), {"b": 2, "c": 3})
    equal(cache.incr("b", 40), 42)
    raises(ValueError, "not found", lambda: cache.incr("none"))
    equal(cache.get_or_set("d", lambda: "made", 60), "made")
    equal(cache.touch("d", 0.0001 if OWN else 0), True)
    within("a key that expires", lambda: cache.get("d") is None)
    equal(cache.has_key("c"), True)
    cache.delete_many(["b", "c"])
    equal(cache.get_many(["b", "c"]), {})
    if not OWN:
        more_of_django_redis()
    cache.clear()
    equal(cache.get("a"), None)


def more_of_django_redis():
    equal(50 < cache.ttl("a") <= 60, True)
    equal(list(cache.iter_keys("a*")), ["a"])
    with cache.lock("critical", timeout=10):
        equal(cache.lock("critical").acquire(blocking=False), False)
    equal(cache.delete_pattern("a*"), 1)


def check_sessions():
    equal([visits(), visits(), visits()], [1, 2, 3])
    equal(Client().get("/").json(), {"visits": 1})


def check_cut():
    before = visits()
    ask("cut")
    equal(visits(), before + 1)


def check_restart():
    before = visits()
    ask("restart")
    equal(visits(), before + 1)


def check_full():
    before = visits()
    ask("full")
    raises(OutOfMemoryError, "", lambda: cache.set("more", 1))
    equal(cache.get("more"), None)
    ask("room")
    equal(visits(), before + 1)


run(globals())
