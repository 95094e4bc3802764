//go:build unix

package embedded

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"syscall"
	"unsafe"
)

// generation is a log with its index, mapped. It is unmapped when nobody refers to it any
// more, so readers need no lock.
type generation struct {
	number uint64
	log    []byte
	index  []byte
	slots  []uint64 // in index, read and written atomically
	head   *head    // of a reader
}

// head is the file current as a reader has it. Like a generation it is unmapped when nobody
// refers to it: a read that comes after Close must not end the process.
type head struct{ current []byte }

func openHead(dir string) (*head, error) {
	path := filepath.Join(dir, "current")
	current, err := mapFile(path, false)
	if err != nil {
		return nil, err
	}
	h := &head{current}
	runtime.AddCleanup(h, func(current []byte) { _ = syscall.Munmap(current) }, current)
	return h, checkHead(current, currentMagic, path)
}

func (h *head) load(at int) uint64 {
	n := atomic.LoadUint64(field(h.current, at))
	runtime.KeepAlive(h)
	return n
}

// checkTable accepts any table if none is named.
func (h *head) checkTable(dir, table string) error {
	if table == "" {
		return nil
	}
	defer runtime.KeepAlive(h)
	return checkTable(h.current, dir, table)
}

func logPath(dir string, n uint64) string { return filepath.Join(dir, fmt.Sprintf("%d.log", n)) }

func indexPath(dir string, n uint64) string { return filepath.Join(dir, fmt.Sprintf("%d.index", n)) }

// mapFile maps a whole file.
func mapFile(path string, writable bool) ([]byte, error) {
	flag, prot := os.O_RDONLY, syscall.PROT_READ
	if writable {
		flag, prot = os.O_RDWR, syscall.PROT_READ|syscall.PROT_WRITE
	}
	f, err := os.OpenFile(path, flag, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	b, err := syscall.Mmap(int(f.Fd()), 0, int(info.Size()), prot, syscall.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("map %s: %w", path, err)
	}
	return b, nil
}

func checkHead(b []byte, magic, path string) error {
	if len(b) < logHeader || string(b[:8]) != magic {
		return fmt.Errorf("%s is not part of a local table copy", path)
	}
	if n := binary.LittleEndian.Uint64(b[8:]); n != formatNumber {
		return fmt.Errorf("%s has format %d, but this build supports format %d", path, n, formatNumber)
	}
	if magic == currentMagic && len(b) < currentSize || magic == indexMagic && len(b) < indexHeader {
		return fmt.Errorf("%s is truncated: remove the directory so that the table is copied again", path)
	}
	return nil
}

func openGeneration(dir string, n uint64, writable bool) (*generation, error) {
	log, err := mapFile(logPath(dir, n), false)
	if err != nil {
		return nil, err
	}
	index, err := mapFile(indexPath(dir, n), writable)
	if err != nil {
		_ = syscall.Munmap(log)
		return nil, err
	}
	g := &generation{number: n, log: log, index: index}
	runtime.AddCleanup(g, func(maps [2][]byte) {
		_ = syscall.Munmap(maps[0])
		_ = syscall.Munmap(maps[1])
	}, [2][]byte{log, index})
	if err := checkHead(log, logMagic, logPath(dir, n)); err != nil {
		return nil, err
	}
	if err := checkHead(index, indexMagic, indexPath(dir, n)); err != nil {
		return nil, err
	}
	count := binary.LittleEndian.Uint64(index[16:])
	if count == 0 || count&(count-1) != 0 || indexHeader+8*count != uint64(len(index)) {
		return nil, fmt.Errorf("%s is damaged", indexPath(dir, n))
	}
	g.slots = unsafe.Slice((*uint64)(unsafe.Pointer(&index[indexHeader])), count)
	return g, nil
}

// find gives the place of the newest record of a key, and its slot; place 0 = there never was
// one, and the slot is free.
func (g *generation) find(encoded []byte, hash uint64) (place uint64, slot *uint64) {
	return g.probe(encoded, hash, tagOf(hash))
}

// isNewest reports whether the record at a place has not been overwritten or deleted.
func (g *generation) isNewest(encoded []byte, place uint64) bool {
	newest, _ := g.find(encoded, hashOf(encoded))
	return newest == place
}

// findDocument gives the first record of a hash key's chain.
func (g *generation) findDocument(prefix []byte, hash uint64) (place uint64, slot *uint64) {
	return g.probe(prefix, hash, tagOf(hash)|documentBit)
}

// probe looks for a record with a key, or with one that begins so if the tag has the
// documentBit.
//
// The index uses linear probing. The loop ends because the writer keeps the load below maxUsed
// percent. Slots are never freed (a deleted key points to its tombstone), so an empty slot proves
// that the key is absent.
func (g *generation) probe(key []byte, hash, tag uint64) (place uint64, slot *uint64) {
	mask := uint64(len(g.slots) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		s := atomic.LoadUint64(&g.slots[i])
		if s == 0 {
			return 0, &g.slots[i]
		}
		if s&^placeMask != tag {
			continue
		}
		at := s & placeMask * alignment
		fits := tag&documentBit != 0 || binary.LittleEndian.Uint32(g.log[at+4:]) == uint32(len(key))
		if fits && bytes.HasPrefix(g.log[at+recordHeader:], key) {
			return at, &g.slots[i]
		}
	}
}

// get gives the newest record of a key; false if there is none, or it has expired.
func (g *generation) get(encoded []byte, nowSec uint32) (r record, ok bool) {
	at, _ := g.find(encoded, hashOf(encoded))
	if at == 0 {
		return r, false
	}
	r = readRecord(g.log, at)
	return r, r.live(nowSec)
}

// eachOf calls visit for the live records of a hash key, in no order.
func (g *generation) eachOf(prefix []byte, nowSec uint32, visit func(*record)) {
	at, _ := g.findDocument(prefix, hashOfDocument(prefix))
	for at != 0 {
		first := readRecord(g.log, at)
		if r, ok := g.get(first.key, nowSec); ok {
			visit(&r)
		}
		at = first.next
	}
}
