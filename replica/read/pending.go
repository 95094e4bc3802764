package read

import (
	"errors"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// ErrPending ends a read that has met a record which expired after View.PendingMS. A write that has not been applied
// yet may still extend that record's life, so the read can show it neither as alive nor as expired.
var ErrPending = errors.New("a pending write may extend the life of an expired record")

// uncertainty is the period, in Unix milliseconds, in which an expiry is not final yet.
type uncertainty struct{ fromMS, toMS uint64 }

// uncertainty is one second wider at each end, because some readers and truncated headers only have whole seconds.
func (v *View) uncertainty() uncertainty {
	const second = 1000
	if v.PendingMS == 0 {
		return uncertainty{}
	}
	return uncertainty{v.PendingMS - second, v.NowMS + second}
}

func (u uncertainty) check(lastMS uint64) error {
	if u.fromMS < lastMS && lastMS < u.toMS {
		return ErrPending
	}
	return nil
}

func (u uncertainty) checkPage(p *engine.Page, err error) error {
	for i := 0; err == nil && i < p.Len(); i++ {
		err = u.check(record.LastMSOf(p.Value(i)))
	}
	return err
}

// checkGet checks the result of a get that has appended to dst.
func (u uncertainty) checkGet(dst, value []byte, found bool, err error) ([]byte, bool, error) {
	if err == nil && found {
		err = u.check(record.LastMSOf(value[len(dst):]))
	}
	return value, found, err
}

// Checked returns the engine that the view's Source must read: e, or while PendingMS is set, a wrapper that fails with
// ErrPending.
func (v *View) Checked(e engine.Engine) engine.Engine {
	if v.PendingMS == 0 {
		return e
	}
	return &checkedEngine{e, checkedReader{e, v.uncertainty()}}
}

type checkedReader struct {
	reader engine.Reader
	uncertainty
}

func (c *checkedReader) get(key, dst []byte) ([]byte, bool, error) {
	value, found, err := c.reader.Get(key, dst)
	return c.checkGet(dst, value, found, err)
}

func (c *checkedReader) multiGet(keys [][]byte, p *engine.Page) error {
	return c.checkPage(p, c.reader.MultiGet(keys, p))
}

// newIter makes the engine return every row that has to be checked, instead of skipping or counting it.
func (c *checkedReader) newIter(o engine.IterOptions) (engine.Iter, error) {
	o.GoneAtMS, o.Counts = min(o.GoneAtMS, c.fromMS), false
	it, err := c.reader.NewIter(o)
	if err != nil {
		return nil, err
	}
	return checkedIter{it, c.uncertainty}, nil
}

type checkedIter struct {
	engine.Iter
	uncertainty
}

func (c checkedIter) Next(maxRows, maxBytes int, p *engine.Page) error {
	return c.checkPage(p, c.Iter.Next(maxRows, maxBytes, p))
}

type checkedEngine struct {
	engine.Engine
	checkedReader
}

func (c *checkedEngine) Get(key, dst []byte) ([]byte, bool, error)         { return c.get(key, dst) }
func (c *checkedEngine) MultiGet(keys [][]byte, p *engine.Page) error      { return c.multiGet(keys, p) }
func (c *checkedEngine) NewIter(o engine.IterOptions) (engine.Iter, error) { return c.newIter(o) }

func (c *checkedEngine) GetFromMemory(key, dst []byte) ([]byte, bool, error) {
	value, found, err := engine.GetFromMemory(c.Engine, key, dst)
	return c.checkGet(dst, value, found, err)
}

func (c *checkedEngine) MultiGetFromMemory(keys [][]byte, p *engine.Page) error {
	return c.checkPage(p, engine.MultiGetFromMemory(c.Engine, keys, p))
}

func (c *checkedEngine) NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error) {
	s, err := c.Engine.NewSnapshot(o)
	if err != nil {
		return nil, err
	}
	return &checkedSnapshot{s, checkedReader{s, c.uncertainty}}, nil
}

type checkedSnapshot struct {
	engine.Snapshot
	checkedReader
}

func (c *checkedSnapshot) Get(key, dst []byte) ([]byte, bool, error)         { return c.get(key, dst) }
func (c *checkedSnapshot) MultiGet(keys [][]byte, p *engine.Page) error      { return c.multiGet(keys, p) }
func (c *checkedSnapshot) NewIter(o engine.IterOptions) (engine.Iter, error) { return c.newIter(o) }
