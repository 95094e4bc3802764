#!/usr/bin/env python3
"""Adds the C and C++ libraries that are linked in, and the console's scripts, to a CycloneDX file."""
import json
import subprocess
import sys

DEBIAN = "librocksdb-dev libsnappy-dev liblz4-dev libzstd-dev libbz2-dev zlib1g-dev liblua5.4-dev libc6-dev libstdc++-12-dev".split()
NPM = {"htm": "3.1.1", "uplot": "1.6.32"}  # see console/web/lib/LICENSE.txt


def library(kind, name, version):
    return {"type": "library", "name": name, "version": version, "purl": f"pkg:{kind}/{name}@{version}".replace("+", "%2B")}


def installed(name):
    return subprocess.check_output(["dpkg-query", "-W", "-f=${Version}", name], text=True)


with open(sys.argv[1]) as file:
    sbom = json.load(file)
sbom["components"] += [library("deb/debian", name, installed(name)) for name in DEBIAN]
sbom["components"] += [library("npm", name, version) for name, version in NPM.items()]
with open(sys.argv[1], "w") as file:
    json.dump(sbom, file, indent=2)
