"""What the programs of this folder share: running checks, comparing, asking for faults."""
import subprocess
import sys
import time


def run(names, prepare=lambda: (), prefix=""):
    """Runs each check_NAME of names with what prepare returns, and prints its line."""
    for name, check in list(names.items()):
        if not name.startswith("check_"):
            continue
        name = prefix + name.removeprefix("check_")
        try:
            check(*prepare())
            print("ok", name, flush=True)
        except Exception as e:  # whatever it is, the other checks go on
            print(f"failed {name}: {type(e).__name__}: {e}".replace("\n", " "), flush=True)


def ask(fault):
    """Has the rig do something to the server; applications_test.go says what there is."""
    print("ask", fault, flush=True)
    if not sys.stdin.readline():
        raise EOFError("the rig is gone")


def equal(got, want):
    if got != want:
        raise AssertionError(f"got {got!r:.200}, want {want!r:.200}")


def raises(kind, text, call):
    """Expects an error of kind that says text, itself or by its cause."""
    try:
        call()
    except kind as e:
        if text not in f"{e} {e.__cause__}":
            raise AssertionError(f"{type(e).__name__} {e} does not say {text!r}") from e
        return
    raise AssertionError(f"no {kind.__name__}")


def within(what, probe, seconds=30):
    """Tries again until probe returns something true, and returns that."""
    deadline = time.monotonic() + seconds
    while not (found := probe()):
        if time.monotonic() > deadline:
            raise AssertionError(f"not in {seconds} s: {what}")
        time.sleep(0.02)
    return found


def worker(*words):
    """Starts a process of Python that works until the program ends; the rig ends it then."""
    return subprocess.Popen([sys.executable, *words], stdin=subprocess.DEVNULL, stdout=sys.stderr)
