#!/usr/bin/env python3
"""Adds the C and C++ libraries that are linked in, and the console's scripts, to a CycloneDX file.

A second argument names the directory of conda-forge's RocksDB, if that is linked in.
"""
import json
import subprocess
import sys
from pathlib import Path

DEBIAN = "librocksdb-dev libsnappy-dev liblz4-dev libzstd-dev libbz2-dev zlib1g-dev libc6-dev libstdc++-12-dev".split()
# What conda-forge's packages replace.
REPLACED = {"librocksdb-dev": "rocksdb", "libstdc++-12-dev": "libstdcxx"}
NPM = {"htm": "3.1.1", "uplot": "1.6.32"}  # see console/web/lib/LICENSE.txt


def library(kind, name, version):
    return {"type": "library", "name": name, "version": version, "purl": f"pkg:{kind}/{name}@{version}".replace("+", "%2B")}


def installed(name):
    return subprocess.check_output(["dpkg-query", "-W", "-f=${Version}", name], text=True)


def native(name: str) -> dict[str, str]:
    if len(sys.argv) < 3 or name not in REPLACED:
        return library("deb/debian", name, installed(name))
    (record,) = Path(sys.argv[2], "conda-meta").glob(REPLACED[name] + "-[0-9]*.json")
    return library("conda", REPLACED[name], json.loads(record.read_text())["version"])


with open(sys.argv[1]) as file:
    sbom = json.load(file)
sbom["components"] += [native(name) for name in DEBIAN]
sbom["components"].append(library("generic", "lua", Path(".build/lua/version").read_text().strip()))
sbom["components"] += [library("npm", name, version) for name, version in NPM.items()]
with open(sys.argv[1], "w") as file:
    json.dump(sbom, file, indent=2)
