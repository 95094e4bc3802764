package sst

import (
	"slices"

	"github.com/arionkv/arion/internal/cursor"
)

const (
	// maxGroupEntries is RocksDB's block_restart_interval. It limits the memory needed for a group's keys.
	maxGroupEntries = 16
	// shortKeyLen is the buffer space per key, including its suffix, in decodeShort. Any smaller length fits in
	// a one-byte varint.
	shortKeyLen = 0x80
	chunkLen    = 32
)

// A group holds the entries of a block between two restart points. It is decoded in one go, because
// prefix-compressed entries can only be read forwards. The values alias the block.
type group struct {
	entries []entry
	keys    []byte
}

// An entry is one version of a key.
type entry struct {
	key, value []byte
	suffix     uint64
}

func (g *group) decode(b []byte) error {
	if g.decodeShort(b) {
		return nil
	}
	return g.decodeAny(b)
}

func (g *group) decodeAny(b []byte) error {
	keys, entries := g.keys[:0], g.entries[:0]
	var key, value []byte
	for c := cursor.New(b, ErrFormat); c.Len() > 0; {
		begin := len(keys)
		keys, value = readEntry(&c, keys, key)
		key = keys[begin:]
		if !c.OK() || len(key) < suffixLen || byte(suffixOf(key)) > kindPut || len(entries) == maxGroupEntries {
			return ErrFormat
		}
		entries = append(entries, entry{userKey(key), value, suffixOf(key)})
	}
	g.keys, g.entries = keys, entries
	return nil
}

// decodeShort is a fast path of decodeAny for short keys, where call overhead would dominate the cost of
// copying. It copies fixed-size chunks inline instead. It returns false for longer keys and for corrupt data.
func (g *group) decodeShort(b []byte) bool {
	const more = 0x80 // the continuation bit of a varint
	const keysLen = (maxGroupEntries + 2) * shortKeyLen
	g.keys = resize(g.keys, keysLen)
	g.entries = slices.Grow(g.entries[:0], maxGroupEntries)
	keys, entries := (*[keysLen]byte)(g.keys), (*[maxGroupEntries]entry)(g.entries[:maxGroupEntries])
	keyLen := 0
	for n := range entries {
		if len(b) < suffixLen || b[0] >= more || b[2]&b[3] >= more || int(b[0]) > keyLen {
			return false
		}
		shared, own := int(b[0]), int(b[1])
		valueLen, rest := int(b[2]), b[3:]
		if valueLen >= more {
			valueLen, rest = valueLen-more+int(b[3])<<7, b[4:]
		}
		keyLen = shared + own
		if keyLen >= shortKeyLen || keyLen < suffixLen || own+valueLen > len(rest) {
			return false
		}
		room := (*[3 * shortKeyLen]byte)(keys[n*shortKeyLen:]) // space for the previous, current and next key
		key := room[shortKeyLen:]
		for i := 0; i < shared; i += chunkLen {
			copyChunk(key[i:], room[i:])
		}
		if own <= chunkLen && len(rest) >= chunkLen {
			copyChunk(key[shared:], rest)
		} else {
			copy(key[shared:], rest[:own])
		}
		e := &entries[n]
		e.key, e.suffix = userKey(key[:keyLen]), suffixOf(key[:keyLen])
		e.value, b = rest[own:own+valueLen], rest[own+valueLen:]
		if byte(e.suffix) > kindPut {
			return false
		}
		if len(b) == 0 {
			g.entries = entries[:n+1]
			return true
		}
	}
	return false
}

// copyChunk copies chunkLen bytes. It copies two halves, because the compiler inlines copies of that size.
func copyChunk(to, from []byte) {
	const half = chunkLen / 2
	t, f := (*[chunkLen]byte)(to), (*[chunkLen]byte)(from)
	*(*[half]byte)(t[:]) = [half]byte(f[:])
	*(*[half]byte)(t[half:]) = [half]byte(f[half:])
}
