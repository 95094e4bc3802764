// Package snapfile reads and writes the snapshot files of a raft directory. docs/formats/raft.md
// describes them.
package snapfile

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/arionkv/arion/internal/env/fsys"
)

// The endings of the files' names.
const (
	// StateExt is that of a state in memory, as it was last made durable.
	StateExt = ".state"
	// StagedExt is that of such a state that has been received and not installed.
	StagedExt = ".staged"
	// FormerExt is that of a snapshot in the format of earlier releases.
	FormerExt = ".gbsnap"
)

// A state file, with little-endian integers. The CRC-32C covers all that comes before it.
//
//	"arionmem" | format u32 | index u64 | state … | crc u32
const (
	stateMagic  = "arionmem"
	stateFormat = 1
	stateHeader = len(stateMagic) + 4 + 8
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// EncodeState returns the content of a state file.
func EncodeState(index uint64, state []byte) []byte {
	b := append(make([]byte, 0, stateHeader+len(state)+crc32.Size), stateMagic...)
	b = binary.LittleEndian.AppendUint32(b, stateFormat)
	b = binary.LittleEndian.AppendUint64(b, index)
	b = append(b, state...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// ReadState reads and verifies a state file.
func ReadState(path string) (index uint64, state []byte, err error) {
	raw, err := fsys.ReadFile(path)
	if err != nil {
		return 0, nil, err
	}
	end := len(raw) - crc32.Size
	if end < stateHeader || string(raw[:len(stateMagic)]) != stateMagic || crc32.Checksum(raw[:end], castagnoli) != binary.LittleEndian.Uint32(raw[end:]) {
		return 0, nil, fmt.Errorf("snapshot %s is damaged", path)
	}
	if format := binary.LittleEndian.Uint32(raw[len(stateMagic):]); format != stateFormat {
		return 0, nil, fmt.Errorf(
			"snapshot %s has format %d, but this build supports formats up to %d: start the node with the newer release", path,
			format, stateFormat)
	}
	return binary.LittleEndian.Uint64(raw[stateHeader-8:]), raw[stateHeader:end], nil
}
