package sst

import (
	"slices"

	"github.com/arionkv/arion/internal/cursor"
)

const (
	// maxGroupEntries is RocksDB's block_restart_interval. It bounds the memory of a group's keys.
	maxGroupEntries = 16
	// shortKeyLen is the room for a key and its suffix in decodeShort. Lengths below it take one byte.
	shortKeyLen = 0x80
	chunkLen    = 32
)

// group is the entries of a block from one restart to the next. It is decoded at once, since entries can only be read
// forwards. The values stay in the block.
type group struct {
	entries []entry
	keys    []byte
}

// entry is a version of a key.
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

// decodeShort is decodeAny for short keys, whose copying would mostly consist of calls. It copies whole chunks instead.
// It reports false for other keys, and for damage.
func (g *group) decodeShort(b []byte) bool {
	const more = 0x80 // a varint has another byte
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
		room := (*[3 * shortKeyLen]byte)(keys[n*shortKeyLen:]) // of the key before, this one, and the next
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

// copyChunk copies chunkLen bytes in two halves, for which the compiler makes no call.
func copyChunk(to, from []byte) {
	const half = chunkLen / 2
	t, f := (*[chunkLen]byte)(to), (*[chunkLen]byte)(from)
	*(*[half]byte)(t[:]) = [half]byte(f[:])
	*(*[half]byte)(t[half:]) = [half]byte(f[half:])
}
