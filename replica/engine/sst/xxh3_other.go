//go:build !amd64

package sst

import "github.com/zeebo/xxh3"

// hashBlock returns the 64-bit XXH3 of b.
func hashBlock(b []byte) uint64 { return xxh3.Hash(b) }
