package rocks

// #include "native/src/shim.h"
import "C"

import (
	"fmt"

	"github.com/arionkv/arion/replica/engine"
)

// ReadOnly is a database of a stopped node, opened without writing a byte to it.
// It shows what was flushed; writes after that are in the raft log alone.
type ReadOnly struct{ s store }

// OpenReadOnly opens the database in dir.
func OpenReadOnly(dir string) (*ReadOnly, error) {
	if err := checkDatabase(dir); err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}
	var c *C.arion_db
	if err := take("open", dir, C.arion_open_read_only(ptr([]byte(dir)), C.size_t(len(dir)), &c)); err != nil {
		return nil, err
	}
	return &ReadOnly{store{dir: dir, c: c}}, nil
}

// Each hands every record to f, in order of the keys; checksums are verified on the
// way. f may not keep the slices, and ends the walk with an error.
func (r *ReadOnly) Each(f func(key, value []byte) error) error {
	it, err := r.s.NewIter(engine.IterOptions{Bulk: true})
	if err != nil {
		return err
	}
	defer it.Close()
	return each(it, f)
}

// Get is engine.Engine.Get.
func (r *ReadOnly) Get(key, dst []byte) (value []byte, found bool, err error) {
	return r.s.Get(key, dst)
}

// ReadTable is Each for a single table file that another program has written.
//
// A file that is no table, is not sorted bytewise, or holds anything but puts gives
// engine.ErrCorruption. f may have seen some records before damage is found.
func ReadTable(path string, f func(key, value []byte) error) error {
	if err := checkFiles(path); err != nil {
		return err
	}
	var c *C.arion_iter
	if err := take("open", path, C.arion_iter_of_table(ptr([]byte(path)), C.size_t(len(path)), &c)); err != nil {
		return err
	}
	it := &iter{s: &store{dir: path}, c: c, roomBytes: firstRoomBytes, roomRows: firstRoomRows}
	defer it.free()
	return each(it, f)
}

func each(it engine.Iter, f func(key, value []byte) error) error {
	var p engine.Page
	for {
		if err := it.Next(maxRoomRows, maxRoomBytes, &p); err != nil || p.Len() == 0 {
			return err
		}
		for i := range p.Len() {
			if err := f(p.Key(i), p.Value(i)); err != nil {
				return err
			}
		}
	}
}

// maxOfFamily bounds what OfFamily reads.
const maxOfFamily = 4 << 10

// OfFamily reads a small value from a named column family, or returns nil if there is none. It is
// for Pegasus's databases; Arion's have only the default family.
func (r *ReadOnly) OfFamily(family, key string) ([]byte, error) {
	dir, buf := []byte(r.s.dir), make([]byte, maxOfFamily)
	res := C.arion_get_of_family(ptr(dir), C.size_t(len(dir)), ptr([]byte(family)), C.size_t(len(family)),
		ptr([]byte(key)), C.size_t(len(key)), ptr(buf), C.size_t(len(buf)))
	switch res.code {
	case C.ARION_OK:
		return buf[:res.n], nil
	case C.ARION_NOT_FOUND:
		return nil, nil
	case C.ARION_TOO_SMALL:
		return nil, fmt.Errorf("%s of %s in %s has %d bytes", key, family, r.s.dir, res.n)
	}
	return nil, r.s.take("get", res)
}

// Close closes the database. It may be called once.
func (r *ReadOnly) Close() { C.arion_close(r.s.c) }
