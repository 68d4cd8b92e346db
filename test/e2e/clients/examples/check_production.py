from checks import equal, run
from example import URL, call, cli, start


def url_for(login):
    return URL.replace("//", f"//{login}@")


def check_job():
    equal(call("smoke-test.js", REDIS_URL=url_for("app:app-password")), ["The worker replied: Hello, Ada."])
    equal(cli("ACL", "LOG", url=url_for("default:admin-password")), "")  # BullMQ was denied nothing


def check_password():
    for url in [URL, url_for("app:wrong")]:
        equal(start("smoke-test.js", REDIS_URL=url).wait(), 1)


run(globals())
