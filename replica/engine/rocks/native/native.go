// Package native compiles the C++ code of package rocks, and links it with RocksDB. Its interface is
// src/shim.h.
//
// It imports no other Arion package, so that Go recompiles the C++ code only when that code has changed.
package native

import "embed"

// Go's build cache and go mod vendor notice files in a subdirectory only if they are embedded. Nothing refers
// to the embedded files, so they are not linked into the program.
//
//go:embed src
var _ embed.FS
