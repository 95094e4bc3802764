package read

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

var errDisk = errors.New("the disk fails")

// failingAt fails the nth call into the engine, and counts open iterators.
type failingAt struct {
	Source
	n, open int
}

func (s *failingAt) fails() bool { s.n--; return s.n == 0 }

func (s *failingAt) Get(k, dst []byte) ([]byte, bool, error) {
	if s.fails() {
		return nil, false, errDisk
	}
	return s.Source.Get(k, dst)
}

func (s *failingAt) MultiGet(keys [][]byte, p *engine.Page) error {
	if s.fails() {
		return errDisk
	}
	return s.Source.MultiGet(keys, p)
}

func (s *failingAt) NewIter(o engine.IterOptions) (engine.Iter, error) {
	if s.fails() {
		return nil, errDisk
	}
	s.open++
	it, err := s.Source.NewIter(o)
	return failingIter{it, s}, err
}

func (s *failingAt) NewSnapshot(engine.SnapshotOptions) (engine.Snapshot, error) {
	if s.fails() {
		return nil, errDisk
	}
	s.open++
	return failingSnapshot{atRest{s}, s}, nil
}

type failingSnapshot struct {
	atRest
	of *failingAt
}

func (s failingSnapshot) Close() { s.of.open-- }

type failingIter struct {
	engine.Iter
	of *failingAt
}

func (it failingIter) Next(rows, size int, p *engine.Page) error {
	if it.of.fails() {
		return errDisk
	}
	return it.Iter.Next(rows, size, p)
}

func (it failingIter) Close() {
	it.of.open--
	it.Iter.Close()
}

// eachFault calls read once for each call into the engine that it makes, and has that one fail.
func eachFault(t *testing.T, v View, read func(View) error) {
	healthy := v.Engine
	for n := 1; ; n++ {
		s := &failingAt{Source: healthy, n: n}
		v.Engine = s
		err := read(v)
		require.Zero(t, s.open, "call %d", n)
		if s.n > 0 {
			require.NoError(t, err)
			require.Greater(t, n, 2)
			return
		}
		require.ErrorIs(t, err, errDisk, "call %d", n)
	}
}

func TestFailureInTheMiddleGivesNoPartialAnswer(t *testing.T) {
	v, want := indexed(t), kv.Want{As: keysOnly{}}
	for name, query := range map[string]func() kv.Query{
		"lookup": func() kv.Query { return &kv.Lookup{Keys: slices.Repeat([][]byte{digestKey(2, 0)}, 300), Want: want} },
		"scan":   func() kv.Query { return &kv.Range{Span: kv.Span{Upper: key.StoredEnd}, Open: true, Want: want} },
		"find":   func() kv.Query { return findAges(1, 1) },
		"txn":    func() kv.Query { return &kv.TxnGet{Key: digestKey(0, 0)} },
	} {
		t.Run(name, func(t *testing.T) {
			eachFault(t, v, func(v View) error {
				rows, err := new(Reader).Query(v, query())
				if err != nil {
					require.Equal(t, kv.Rows{Status: kv.Unreadable}, rows)
				}
				rows.Release()
				return err
			})
		})
	}
	eachFault(t, v, func(v View) error { _, err := FindOverdue(v); return err })
}
