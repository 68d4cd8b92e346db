import json

import search
from checks import equal, run
from example import DIRECTORY, call, crash_server

PASSAGES = json.loads((DIRECTORY / "passages.json").read_text())
ANSWERS = {
    "When do I get my money back?": "refunds",
    "How long until my package arrives?": "shipping",
    "Do you deliver to Germany?": "countries",
    "Can I pay by credit card?": "payment",
    "I can't log in.": "password",
    "How do I delete my profile?": "privacy",
    "Can I call you on Saturday?": "support",
    "How do I set up wireless printing?": "wifi",
    "Why are there stripes on my printouts?": "streaks",
}


def check_questions():
    for question, name in ANSWERS.items():
        equal(search.ask(question, 1), [PASSAGES[name]])


def check_unrelated():
    for question in ["Who won the World Cup?", "How do I bake bread?"]:
        equal(search.ask(question, 3), [])


def check_keywords():
    for keywords, name in {"e42": "e42", "Error E43": "e43", "the paper jam": "e17", "Wi-Fi": "wifi"}.items():
        equal(search.find(keywords, 10), [PASSAGES[name]])


def check_injection():
    for keywords in ["", "*", "e4*", "%e44%", "e42 | e43", "e42) | (refunds", "$w0", "\\"]:
        equal(search.find(keywords, 10), [])
    equal(search.find("-e42", 10), [PASSAGES["e42"]])


def check_restart():
    crash_server()
    check_questions()


for _ in range(2):  # loading again must do no harm
    call("search.py", "load", DIRECTORY / "passages.json")
run(globals())
