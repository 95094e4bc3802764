#!/usr/bin/env bash
# Runs the program of `make package ARCH=arm64` under QEMU, so that no handler has to be registered with the kernel.
exec qemu-aarch64 "$(dirname "$0")/../../bin/static-arm64/arion" "$@"
