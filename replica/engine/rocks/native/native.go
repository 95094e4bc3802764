// Package native compiles the C++ of package rocks, and links it with RocksDB. Its interface is src/shim.h.
//
// It imports nothing of Arion, so that Go compiles the C++ again only when the C++ has changed.
package native

import "embed"

// Go's build cache and go mod vendor see the files of a subdirectory only if they are embedded.
// Nothing refers to them, so they do not become part of the program.
//
//go:embed src
var _ embed.FS
