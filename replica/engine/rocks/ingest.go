package rocks

// #include "native/src/shim.h"
import "C"

import (
	"strings"

	"github.com/arionkv/arion/replica/engine"
)

// tableWriter implements engine.TableWriter.
type tableWriter struct {
	path string
	c    *C.arion_table
}

// NewTable implements engine.Engine.
func (*store) NewTable(path string) (engine.TableWriter, error) {
	var c *C.arion_table
	if err := take("create", path, C.arion_table_new(ptr([]byte(path)), C.size_t(len(path)), &c)); err != nil {
		return nil, err
	}
	return &tableWriter{path, c}, nil
}

func (w *tableWriter) Append(b *engine.Batch) error {
	repr := b.Repr()
	return take("write", w.path, C.arion_table_append(w.c, ptr(repr), C.size_t(len(repr))))
}

func (w *tableWriter) Finish() error { return take("finish", w.path, C.arion_table_finish(w.c)) }

func (w *tableWriter) Close() {
	C.arion_table_free(w.c)
	w.c = nil
}

// Ingest implements engine.Engine. The files are linked into the database and not copied. Once the
// database has had a background error, such as a full disk, Ingest fails until it is reopened; see
// ErrorKeeper in db.h.
func (s *store) Ingest(paths []string) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	if err := checkFiles(paths...); err != nil {
		return err
	}
	// RocksDB flushes only memtables that overlap the files. A crash would lose the others.
	if err := s.take("flush", C.arion_flush(s.c, 1)); err != nil {
		return err
	}
	if s.beforeFlush != nil { // an empty memtable was not flushed
		s.beforeFlush()
	}
	defer s.compactor.pause()() // RocksDB chooses the levels of the files, perhaps one that a job is about to fill
	defer s.direct.suspend()()
	// Unless a snapshot is open, RocksDB gives the sequence number 0 to files that overlap nothing. Their records would
	// then appear in a snapshot that is taken while it writes its manifest.
	defer s.takeSnapshot(nil, engine.SnapshotOptions{}, "ingest").Close()
	list := []byte(strings.Join(paths, "\x00") + "\x00")
	return s.take("ingest", C.arion_ingest(s.c, ptr(list), C.size_t(len(list))))
}
