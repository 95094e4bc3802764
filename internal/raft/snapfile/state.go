// Package snapfile reads and writes the snapshot files of a raft directory. docs/formats/raft.md
// describes them.
package snapfile

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/arionkv/arion/internal/env/fsys"
)

// File name extensions.
const (
	// StateExt is the extension of the last saved copy of an in-memory state.
	StateExt = ".state"
	// StagedExt is the extension of a state that has been received but not yet installed.
	StagedExt = ".staged"
	// FormerExt is the extension of a snapshot in the format of earlier releases.
	FormerExt = ".gbsnap"
)

// Layout of a state file. Integers are little-endian, and the CRC-32C covers all preceding bytes.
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
