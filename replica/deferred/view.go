package deferred

import (
	"bytes"
	"context"
	"math"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// View is an engine that applies the rules to the records that it returns. Each read uses the rules that
// match the data that it sees, so a batch and its rules become visible atomically.
type View struct {
	engine.Layer
	// current is nil during a Switch, and points to a new value afterwards. A read needs no lock if it sees the
	// same pointer before and after; otherwise it is retried under the lock.
	current atomic.Pointer[epoch]
	// lock is held while a batch is written, which may be slow. Unlike a sync.Mutex, waiting for it lets
	// virtual time advance in tests.
	lock *semaphore.Weighted
}

// Semaphore weights for shared and exclusive locking.
const (
	shared    = 1
	exclusive = math.MaxInt32
)

// epoch holds the rules and wipes that determine how stored records appear to readers.
type epoch struct {
	*Rules
	wipes Wipes
}

func epochOf(rules *Rules, wipes Wipes) epoch {
	if rules == nil {
		return epoch{}
	}
	return epoch{rules, wipes}
}

// Over returns a View of e and takes ownership of e. rules and wipes must match the state stored in e.
func Over(e engine.Engine, rules *Rules, wipes Wipes) *View {
	v := &View{Layer: engine.Layer{Engine: e}, lock: semaphore.NewWeighted(exclusive)}
	v.current.Store(new(epochOf(rules, wipes)))
	return v
}

// Switch stores a batch and changes the View's rules and wipes in one atomic step. The write callback must store
// the batch. If the callback fails, the previous rules and wipes stay in effect. Switch must not be called
// concurrently.
func (v *View) Switch(rules *Rules, wipes Wipes, write func() error) error {
	next := *v.current.Load()
	if next == epochOf(rules, wipes) {
		return write()
	}
	v.acquire(exclusive)
	defer v.lock.Release(exclusive)
	v.current.Store(nil)
	defer func() { v.current.Store(new(next)) }()
	err := write()
	if err == nil {
		next = epochOf(rules, wipes)
	}
	return err
}

// withStableRules runs the callback with the current rules. If the rules change while the callback is running,
// the callback is run a second time, under the lock. The rules that it receives in its final run are therefore
// in effect for the whole of that run.
func (v *View) withStableRules(read func(*epoch)) {
	if e := v.current.Load(); e != nil {
		if read(e); v.current.Load() == e {
			return
		}
	}
	v.acquire(shared)
	defer v.lock.Release(shared)
	read(v.current.Load())
}

func (v *View) acquire(weight int64) {
	_ = v.lock.Acquire(context.Background(), weight) // fails only if the context is done
}

// Get implements engine.Engine.
func (v *View) Get(key, dst []byte) ([]byte, bool, error) { return v.get(engine.Engine.Get, key, dst) }

// GetFromMemory implements engine.MemoryReader.
func (v *View) GetFromMemory(key, dst []byte) ([]byte, bool, error) {
	return v.get(engine.GetFromMemory, key, dst)
}

// GetCached implements engine.RowCache. It never blocks, and reports a miss for any record to which a rule
// may apply.
func (v *View) GetCached(key, dst []byte) ([]byte, bool) {
	e := v.current.Load()
	if e == nil || mayCover(e, key) {
		return dst, false
	}
	if value, ok := v.Layer.GetCached(key, dst); ok && v.current.Load() == e {
		return value, true
	}
	return dst, false
}

func (v *View) get(read func(e engine.Engine, key, dst []byte) ([]byte, bool, error), key, dst []byte) (value []byte, found bool, err error) {
	var rules *epoch
	v.withStableRules(func(rs *epoch) {
		rules = rs
		value, found, err = read(v.Engine, key, dst)
	})
	if found && err == nil {
		value, found = rules.showValue(key, value, len(dst))
	}
	return value, found, err
}

// showValue applies the rules to the stored record in buf[offset:].
func (rs *epoch) showValue(key, buf []byte, offset int) (value []byte, found bool) {
	if !mayCover(rs, key) {
		return buf, true
	}
	shown, found := show(rs, key, buf[offset:], nil)
	return append(buf[:offset], shown...), found
}

func mayCover(rs *epoch, key []byte) bool {
	near := rs.Near(key)
	for i := range near {
		if near[i].Has(key) {
			return true
		}
	}
	return false
}

// show applies the rules to a stored record. It returns the same bytes if they are unaffected, or a new
// encoding appended to scratch. A corrupt record is returned unchanged, for the reader to detect.
func show(rs *epoch, key, stored, scratch []byte) (shown []byte, found bool) {
	h, value, err := record.Decode(stored)
	if err != nil {
		return stored, true
	}
	switch e := rs.Resolve(key, &h, rs.wipes); {
	case e.Removed:
		return nil, false
	case e.Covered:
		return record.Append(scratch, h, value), true
	}
	return stored, true
}

// MultiGet implements engine.Engine.
func (v *View) MultiGet(keys [][]byte, p *engine.Page) error {
	return v.multiGet(engine.Engine.MultiGet, keys, p)
}

// MultiGetFromMemory implements engine.MemoryReader.
func (v *View) MultiGetFromMemory(keys [][]byte, p *engine.Page) error {
	return v.multiGet(engine.MultiGetFromMemory, keys, p)
}

func (v *View) multiGet(read func(engine.Engine, [][]byte, *engine.Page) error, keys [][]byte, p *engine.Page) (err error) {
	var rules *epoch
	v.withStableRules(func(rs *epoch) { rules, err = rs, read(v.Engine, keys, p) })
	if err == nil {
		rules.showPage(keys, p)
	}
	return err
}

// showPage applies the rules to the result of a MultiGet.
func (rs *epoch) showPage(keys [][]byte, p *engine.Page) {
	if rs.Rules == nil || !slices.ContainsFunc(keys, func(key []byte) bool { return mayCover(rs, key) }) {
		return
	}
	stored := *p
	*p = engine.Page{}
	for i, k := range keys {
		value, found := stored.Value(i), stored.Found(i)
		if found {
			value, found = show(rs, k, value, nil)
		}
		if found {
			p.Append(nil, value)
		} else {
			p.AppendMissing()
		}
	}
}

// NewIter implements engine.Engine.
func (v *View) NewIter(o engine.IterOptions) (it engine.Iter, err error) {
	v.withStableRules(func(rs *epoch) {
		if it != nil {
			it.Close()
		}
		it, err = rs.newIter(v.Engine, o)
	})
	return it, err
}

// newIter returns an iterator over r. The rules must match r's state.
func (rs *epoch) newIter(r engine.Reader, o engine.IterOptions) (engine.Iter, error) {
	if rs.Rules != nil && bytes.HasPrefix(o.Lower, engine.FieldIndexPrefix) {
		o.GoneAtMS = 0 // a rule may keep the record of an expired entry alive
	}
	if !rs.Prepare(&o) {
		return r.NewIter(o)
	}
	valuePrefix := o.ValuePrefix
	if valuePrefix > 0 {
		o.ValuePrefix += record.MaxHeaderLen // read the whole header, which may shrink when rewritten
	}
	o.Counts = false // only the rules can determine which records are live
	it, err := r.NewIter(o)
	if err != nil {
		return nil, err
	}
	return &iter{Iter: it, rules: rs, valuePrefix: valuePrefix}, nil
}

// iter is an iterator that applies the rules to the records that it returns.
type iter struct {
	engine.Iter
	rules       *epoch
	valuePrefix int
	stored      engine.Page
	scratch     [record.MaxHeaderLen + 256]byte
}

// Next implements engine.Iter.
func (it *iter) Next(maxRows, maxBytes int, p *engine.Page) error {
	for p.Reset(); p.Len() == 0; {
		if err := it.Iter.Next(maxRows, maxBytes, &it.stored); err != nil || it.stored.Len() == 0 {
			return err
		}
		p.Direct = it.stored.Direct
		for i := range it.stored.Len() {
			k, value, found := it.stored.Key(i), it.stored.Value(i), true
			if mayCover(it.rules, k) {
				value, found = show(it.rules, k, value, it.scratch[:0])
			}
			if it.valuePrefix > 0 {
				value = value[:min(len(value), it.valuePrefix)]
			}
			if found {
				p.Append(k, value)
			}
		}
	}
	return nil
}
