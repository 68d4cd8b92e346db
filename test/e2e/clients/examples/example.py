"""Runs the programs of the example under test. Importing this module changes to an empty directory."""
import os
import subprocess
import sys
from pathlib import Path

from checks import ask, equal

DIRECTORY = Path(sys.argv[1])
URL = os.environ["REDIS_URL"]
os.chdir(sys.argv[2])


def start(file, *args, **env):
    interpreter = "node" if file.endswith(".js") else sys.executable
    return subprocess.Popen([interpreter, DIRECTORY / file, *args], env=os.environ | env, stdout=subprocess.PIPE, text=True)


def output(process):
    """Waits for a process to succeed, and returns the lines that it printed."""
    text, _ = process.communicate()
    equal(process.returncode, 0)
    return text.splitlines()


def call(file, *args, **env):
    return output(start(file, *args, **env))


def cli(*args, url=URL):
    return subprocess.check_output([os.environ["SIGRUN_BIN"], "cli", "-e", "-u", url, *args], text=True).strip()


def crash_server():
    ask("kill")
    ask("start")
