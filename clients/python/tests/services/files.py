"""Makes the files of a service from the manual's recipes and the directory app."""

import re
import shutil
from pathlib import Path

from peers import ROOT

PERIOD = 4  # These seconds stand for the minute of the leader's job.

_MARKED = re.compile(r"^<!-- recipe ([a-z ]+) -->\n```\w*\n(.*?)^```$", re.M | re.S)


def write(directory, replacements):
    """Write the files. The replacements have other texts for some recipes, by their names."""
    pages = "".join(page.read_text("utf-8") for page in (ROOT / "docs").rglob("*.md"))
    recipes = dict(_MARKED.findall(pages))
    assert replacements.keys() <= recipes.keys()
    recipe = {**recipes, **replacements}.__getitem__

    shutil.copytree(Path(__file__).with_name("app"), directory)
    leader = _with_short_period(recipe("fastapi leader"))
    view = "import conch\nfrom shop.billing import charge\nfrom shop.leader import peers\n"
    for name, text in {
        "shop/leader.py": _with_short_period(recipe("python scheduler")),
        "gunicorn.conf.py": recipe("python gunicorn"),
        "shop/views.py": view + recipe("python request"),
        "main.py": leader + recipe("fastapi request"),
        "main_async.py": leader + recipe("fastapi async request"),
        "shop/tasks.py": recipe("celery task"),
        "entrypoint.sh": recipe("entrypoint migration"),
        "server.js": _for_the_stage(recipe("fastify service")),
    }.items():
        (directory / name).write_text(text)


def _with_short_period(text):
    shorter = re.sub(r"\b60\b", str(PERIOD), text).replace('minute="*"', f'second="*/{PERIOD}"')
    assert shorter != text, "the recipe has no period of a minute"
    return shorter


def _for_the_stage(text):
    """Adapt the service for Node.js. Its requests wait so long that a busy machine fails none."""
    for old, new in {
        "await app.listen(": 'app.get("/started", async () => "");\nawait app.listen(',
        "port: 3000": "fd: Number(process.argv[2])",
        "logger: true": 'logger: { level: "error" }',
        'wait: "1s"': 'wait: "15s"',
        "60_100": f"{PERIOD}_100",
        "60_000": f"{PERIOD}_000",
        '"0 3 * * *"': 'process.env.SHOP_SCHEDULE ?? "@yearly"',
    }.items():
        assert old in text, f"the recipe lacks {old}"
        text = text.replace(old, new)
    return text
