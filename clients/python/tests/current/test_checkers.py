"""Runs the type checkers on the package, and schemathesis on the HTTP interface."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

PACKAGE = Path(__file__).parents[2]
PROGRAM = "tests/current/typed_program.py"
CHECKERS = {"mypy": ["--strict", f"--cache-dir={sys.prefix}/mypy-cache"], "pyright": ["--pythonpath", sys.executable]}


def run(*command, cwd=PACKAGE, **env):
    return subprocess.run(command, cwd=cwd, env=os.environ | env, text=True, stdout=subprocess.PIPE, check=False)


@pytest.mark.parametrize("checker", CHECKERS)
def test_type_checkers_find_only_the_planted_mistakes(checker):
    files = "arion", "examples/fastapi_orders.py", PROGRAM
    printed = run(sys.executable, "-m", checker, *CHECKERS[checker], *files, PYRIGHT_PYTHON_IGNORE_WARNINGS="1").stdout
    reported = set(re.findall(r"(?m)^ *(\S+\.py:\d+)\S* (?:- )?error:", printed.replace(f"{PACKAGE}/", "")))
    lines = enumerate((PACKAGE / PROGRAM).read_text().splitlines(), 1)
    assert reported == {f"{PROGRAM}:{number}" for number, line in lines if line.endswith("# mistake")}, printed


def test_the_server_keeps_to_its_description(arion_servers, arion_table, tmp_path):
    arion_table.set("h", "s", {"n": 1})
    (tmp_path / "schemathesis.toml").write_text(f"""
        [parameters]
        "path.table" = "{arion_table.name}"
        "query.wait" = 0
    """)
    # Random commands and table definitions could reconfigure the cluster, which other tests share.
    excluded = "runCommand", "completeCommand", "createTable", "dropTable"
    checks = "not_a_server_error,content_type_conformance,response_headers_conformance,response_schema_conformance"
    result = run(
        Path(sys.executable).with_name("schemathesis"),
        "run",
        PACKAGE.parents[1] / "console/web/openapi.yaml",
        f"--url=http://{arion_servers[0]}/api/v1",
        f"--checks={checks},status_code_conformance",
        *(f"--exclude-operation-id={name}" for name in excluded),
        *"--phases=fuzzing --seed=1 --max-examples=10 --generation-database=none --suppress-health-check=all".split(),
        "--request-timeout=120",
        "--max-redirects=0",
        cwd=tmp_path,
    )
    print(result.stdout)
    assert result.returncode == 0
