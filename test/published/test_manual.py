"""Runs every `pip install` of the manual as written, in an empty environment, and then the program that follows it.

Only the ports in a program are replaced. Programs that log in with a token run on the secured cluster, and all others on a onebox.
"""

import functools
import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

import setups

ROOT = Path(__file__).resolve().parents[2]
WHEEL = Path(os.environ["WHEEL"])
# pip builds inside the directory that it installs, so the lines run beside copies of the files that they name.
WORK = Path(os.environ["CLUSTER_DIR"] + "-manual")

# Consecutive lines of a code block, or one command in a sentence.
INSTALL = re.compile(r"(?:^pip3? install .*\n)+|(?<=`)pip3? install [^`]+(?=`)", re.MULTILINE)
PROGRAM = re.compile(r"^```python\n(.*?)^```", re.MULTILINE | re.DOTALL)
# Pages that have no program of their own.
PROGRAM_PAGES = {"docs/reference/python.md": "docs/guides/python.md", "clients/python-ikv/README.md": "docs/reference/ikv.md"}


def installations():
    """Yields the page, the commands and the program of each installation."""
    for path in sorted([ROOT / "README.md", *ROOT.glob("docs/**/*.md"), *ROOT.glob("clients/*/README.md")]):
        page, text = str(path.relative_to(ROOT)), path.read_text()
        for install in INSTALL.finditer(text):
            rest = (ROOT / PROGRAM_PAGES[page]).read_text() if page in PROGRAM_PAGES else text[install.end() :]
            program = PROGRAM.search(rest)
            assert program, f"{page}: no program follows {install[0]!r}; add one, or add the page to PROGRAM_PAGES"
            yield page, install[0].strip(), program[1]


def run(command, env):
    done = subprocess.run(command, cwd=WORK, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600)
    assert done.returncode == 0, done.stdout
    return done.stdout


@functools.cache
def install(commands):
    """Runs commands in a new virtual environment, and returns the variables that activate it."""
    venv = WORK / setups.unique("venv")
    # Sharing the pip of this environment saves seconds for each new one.
    subprocess.check_call([sys.executable, "-m", "venv", "--without-pip", venv])
    pip = f'pip() {{ "{sys.executable}" -m pip --python "{venv}/bin/python" "$@"; }}; pip3() {{ pip "$@"; }}\n'
    env = os.environ | {"PATH": f"{venv}/bin:{os.environ['PATH']}", "PIP_NO_COMPILE": "0"}
    # The project's repository stands for this checkout.
    env |= {"GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": f"url.{ROOT}.insteadOf", "GIT_CONFIG_VALUE_0": "https://github.com/arionkv/arion"}
    run(["bash", "-ec", pip + commands], env)
    return env


def setUpModule():
    unittest.addModuleCleanup(shutil.rmtree, WORK)
    shutil.copytree(ROOT / "clients/python", WORK / "clients/python")
    (WORK / "bin/packages").mkdir(parents=True)
    for directory in (WORK, WORK / "bin/packages"):
        (directory / WHEEL.name).symlink_to(WHEEL)


class Manual(unittest.TestCase):
    def prepare(self):
        """Follows the steps that pages give before their programs, and returns the variables that those need."""
        if not setups.SECURED:
            setups.arion("table", "create", "users", "--ikv", "firstname")
            return {}
        setups.arion("table", "create", "app", "-e", "redis.database=1")
        return {"ARION_HOST": setups.HOST, "ARION_PORT": str(setups.PORT), "ARION_TOKEN": os.environ["TOKEN"], "ARION_CA": setups.CA}

    def test_installations(self):
        variables = self.prepare()
        selected = [found for found in installations() if ("ARION_TOKEN" in found[2]) == setups.SECURED]
        self.assertTrue(selected)
        for page, commands, program in selected:
            with self.subTest(page=page, commands=commands):
                program = re.sub(r"\b3480(\d)\b", lambda port: str(setups.PORT + int(port[1]) - 1), program)
                program = program.replace("127.0.0.1:34601", setups.META).replace("/tmp/", f"{WORK}/")
                run(["python", "-c", program], install(commands) | variables)

    if not setups.SECURED:

        def test_warning_when_ikv_overwrites_our_package(self):
            ours, both = f"pip install {WHEEL.name}", f"pip install {WHEEL.name}\npip install --no-deps ikvpy==0.0.36"
            self.assertEqual(run(["python", "-c", "import ikvpy"], install(ours)), "")
            self.assertIn("IKV's cloud", run(["python", "-c", "import ikvpy"], install(both)))
            self.assertEqual(run(["python", "-c", "import json"], install(both)), "")
