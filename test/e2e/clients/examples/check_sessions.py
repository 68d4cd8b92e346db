from urllib.error import HTTPError
from urllib.request import Request, urlopen

from checks import equal, raises, run, within
from example import cli, crash_server, start

app = start("app.js", HTTP_PORT="0")
SITE = app.stdout.readline().split()[-1]


def login(user):
    """Returns the cookie."""
    return urlopen(f"{SITE}/login", f"user={user}".encode()).headers["Set-Cookie"].split(";")[0]


def status(cookie, method="GET", path="/"):
    try:
        return urlopen(Request(SITE + path, headers={"Cookie": cookie}, method=method)).status
    except HTTPError as error:
        return error.code


def check_logout():
    cookies = [login(user) for user in ["ada", "ada", "ada", "bob"]]
    status(cookies[0], "POST", "/logout")
    equal([status(cookie) for cookie in cookies], [401, 200, 200, 200])
    status(cookies[1], "POST", "/logout-everywhere")
    equal([status(cookie) for cookie in cookies], [401, 401, 401, 200])


def check_forgery():
    victim = login("cy")
    stored = cli("HKEYS", "sessions:cy")
    renamed = login("eve").replace("=eve.", "=cy.")
    for cookie in ["", "session=cy", "session=j:{}", f"session={stored}", f"session=cy.{stored}", renamed]:
        equal(status(cookie, "POST", "/logout-everywhere"), 401)
    raises(HTTPError, "400", lambda: login("cy.eve"))
    equal(status(victim), 200)


def check_expiry():
    cookie = login("dee")
    field = ["FIELDS", "1", cli("HKEYS", "sessions:dee")]
    assert 600 < int(cli("HTTL", "sessions:dee", *field)) <= 1800
    cli("HEXPIRE", "sessions:dee", "600", *field)
    equal(status(cookie), 200)
    assert 600 < int(cli("HTTL", "sessions:dee", *field)) <= 1800


def check_restart():
    cookie = login("fay")
    crash_server()
    within("the session works again", lambda: status(cookie) == 200)


def check_full():
    cookie = login("gus")
    cli("CONFIG", "SET", "maxmemory", "1")
    raises(HTTPError, "500", lambda: login("hal"))
    equal(status(cookie), 200)


run(globals())
