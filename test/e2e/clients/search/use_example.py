"""examples/agent-memory does what its README says."""
import pathlib
import subprocess
import sys
import textwrap

import memory
from checks import equal, run
from notes import URL, same_after_restart


def call(*words):
    return subprocess.check_output([sys.executable, memory.__file__, *words, "--url", URL], text=True)


def check_ingest():
    shown = call("demo")
    assert shown and textwrap.indent(shown, "    ") in pathlib.Path(memory.__file__).with_name("README.md").read_text(), shown


def check_nearest():
    call("remember", "The car is on level 3 of the garage.", "--seconds", "3600")
    assert "level 3" in call("recall", "Where did I park?").splitlines()[0]


def check_filter():
    equal(call("recall", "Where did I park?", "--user", "grace"), "")


def check_restart():
    same_after_restart(lambda: call("recall", "Where did I park?"))


def check_delete():
    call("forget", "I am allergic to peanuts.")
    assert "peanuts" not in call("recall", "Which food should I avoid?")


run(globals())
