"""What the programs of this folder share: the server, some notes, and the check of a restart."""
import sys

from checks import ask, equal
from embedding import embed

URL = sys.argv[-1]

NOTES = [
    {"name": name, "owner": owner, "year": year, "text": text}
    for name, owner, year, text in [
        ("bread", "ann-lee@example.org", 2019, "Sourdough bread needs a hot oven and a long rise"),
        ("soup", "bob", 2020, "Simmer the lentil soup with carrots and cumin"),
        ("puppy", "ann-lee@example.org", 2021, "The puppy barks and chases its ball in the garden"),
        ("kitten", "bob", 2022, "A kitten purrs and sleeps on the warm sofa"),
        ("train", "ann-lee@example.org", 2023, "The night train reaches Vienna in the morning"),
        ("shares", "bob", 2024, "Shares fell after the bank raised interest rates"),
    ]
]
ANN = NOTES[0]["owner"]  # it needs escaping in a query
DOG = "my dog likes to play outside"  # it shares no word with the note that it means


def vector(text):
    return embed(text).tolist()


def same_after_restart(*answers):
    """Restarts from the AOF's commands, and then from its rewritten base."""
    before = [answer() for answer in answers]
    assert all(before), before
    for faults in [["restart"], ["rewrite", "restart"]]:
        for fault in faults:
            ask(fault)
        equal([answer() for answer in answers], before)
