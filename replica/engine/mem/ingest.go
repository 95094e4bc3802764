package mem

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/arionkv/arion/replica/engine"
)

// tableWriter implements engine.TableWriter. Its file is one batch.
type tableWriter struct {
	path string
	all  engine.Batch
	last []byte
}

// NewTable implements engine.Engine.
func (*Engine) NewTable(path string) (engine.TableWriter, error) {
	return &tableWriter{path: path}, nil
}

func (w *tableWriter) Append(b *engine.Batch) (err error) {
	b.Each(func(kind engine.Kind, key, value []byte) {
		if kind != engine.KindPut || w.all.Len() > 0 && bytes.Compare(w.last, key) >= 0 {
			err = fmt.Errorf("key %x follows %x: a table file accepts only puts, in ascending key order", key, w.last)
		}
		w.all.Put(key, value)
		w.last = append(w.last[:0], key...)
	})
	return err
}

func (w *tableWriter) Finish() error {
	if w.all.Len() == 0 {
		return errors.New("a table cannot be empty")
	}
	return markNoSpace(writeFile(w.path, w.all.Repr()))
}

func (*tableWriter) Close() {}

// Ingest implements engine.Engine.
func (e *Engine) Ingest(paths []string) error {
	var all engine.Batch
	for _, path := range paths {
		b, err := readBatch(path)
		if err != nil {
			return err
		}
		b.Each(func(_ engine.Kind, key, value []byte) { all.Put(key, value) })
	}
	if err := e.Apply(&all); err != nil {
		return err
	}
	return e.Flush()
}
