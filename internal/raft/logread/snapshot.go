package logread

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/arionkv/arion/internal/env/fsys"
)

// A snapshot file, as the raft library writes it (internal/rsm/rwv.go):
//
//	┌──────────────┬──────────────────────────────────────┬────────────────────────────┬───────────┐
//	│ header, 1 KB │ blocks: up to 2 MB, CRC-32 u32 BE, … │ bytes of the blocks u64 LE │ magic u64 │
//	└──────────────┴──────────────────────────────────────┴────────────────────────────┴───────────┘
const (
	snapshotHeaderBytes = 1 << 10
	snapshotBlockBytes  = 2<<20 + crc32.Size
	snapshotTailBytes   = 8 + 8
)

// snapshotDir matches the directories of finished snapshots. Others are left by a crash, and deleted at the next start.
var snapshotDir = regexp.MustCompile(`^snapshot-[0-9A-F]+$`)

// CheckSnapshots verifies the snapshot files below the raft directory of a node. Those of a meta
// server hold the catalog as it was before the first entry of the log.
func CheckSnapshots(raftDir string) error {
	var damaged []error
	err := fsys.WalkDir(followed(raftDir), func(path string, _ fs.DirEntry, err error) error {
		if err == nil && filepath.Ext(path) == ".gbsnap" && snapshotDir.MatchString(filepath.Base(filepath.Dir(path))) {
			damaged = append(damaged, checkSnapshot(path))
		}
		return err
	})
	return errors.Join(append(damaged, err)...)
}

func checkSnapshot(path string) error {
	raw, err := fsys.ReadFile(path)
	if err != nil {
		return err
	}
	end := len(raw) - snapshotTailBytes
	if end < snapshotHeaderBytes || binary.LittleEndian.Uint64(raw[end:]) != uint64(end-snapshotHeaderBytes) {
		return fmt.Errorf("snapshot %s is cut short, or its end is damaged", path)
	}
	for block := range slices.Chunk(raw[snapshotHeaderBytes:end], snapshotBlockBytes) {
		n := len(block) - crc32.Size
		if n <= 0 || crc32.ChecksumIEEE(block[:n]) != binary.BigEndian.Uint32(block[n:]) {
			return fmt.Errorf("snapshot %s is damaged", path)
		}
	}
	return nil
}
