package host

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/tasks"
)

// Some nodes keep a copy of the whole catalog for the day when all metas are lost.
//
//	┌───────┬──────────────┬───────────┬────────────────────────
//	│ 1  u8 │ CRC-32C u32  │ index u64 │ snapshot of the catalog
//	└───────┴──────────────┴───────────┴────────────────────────
//	          of all behind
const (
	copyFile   = "catalog.copy"
	copyFormat = 1
	copyHeader = 13
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// keepCopy stores the copy of the catalog that came with an answer, if any. After a failure
// h.copied stays as it was, so the next SYNC tells the metas that the node still lacks this copy.
func (h *Host) keepCopy(resp *arion.SyncResponse) {
	if len(resp.Catalog) == 0 {
		return
	}
	raw := append(make([]byte, copyHeader, copyHeader+len(resp.Catalog)), resp.Catalog...)
	raw[0] = copyFormat
	binary.BigEndian.PutUint64(raw[5:], uint64(resp.CatalogIndex))
	binary.BigEndian.PutUint32(raw[1:], crc32.Checksum(raw[5:], castagnoli))
	err := durable.ReplaceFile(filepath.Join(h.o.Dir, copyFile), raw)
	h.o.Tasks.Task(tasks.CatalogCopy, "").Report(err)
	if err != nil {
		h.log.WithError(err).Warn("cannot save the local copy of the catalog")
		return
	}
	h.mu.Lock()
	h.copied = resp.CatalogIndex
	h.mu.Unlock()
}

// CheckCopy reports whether the copy of the catalog in a node's directory, if there is one, is damaged.
func CheckCopy(dir string) error {
	_, _, err := readCopy(dir)
	return err
}

// readCopy returns the copy of the catalog in a node's directory and its index; none if there is none.
func readCopy(dir string) (catalog []byte, index int64, err error) {
	path := filepath.Join(dir, copyFile)
	raw, err := fsys.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, 0, nil
	case err != nil:
		return nil, 0, err
	case len(raw) < copyHeader || raw[0] != copyFormat || crc32.Checksum(raw[5:], castagnoli) != binary.BigEndian.Uint32(raw[1:]):
		return nil, 0, fmt.Errorf("%s is damaged; it will be rewritten once the meta servers are running", path)
	}
	return raw[copyHeader:], int64(binary.BigEndian.Uint64(raw[5:])), nil
}
