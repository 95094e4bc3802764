package duplicate

import (
	"bytes"
	"context"
	"io"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// world is a shard that sends and the table that takes over, in the time of synctest. The test holds
// mu, except while it lets time pass.
type world struct {
	runner *Runner
	target Target

	mu        sync.Mutex
	records   map[string]string // by stored key
	batches   [][]byte          // the version of each is its place plus one
	forgotten uint64
	recovered uint64 // how often the sending shard was formed anew
	cursor    []byte
	locked    bool
	copies    int
	restamped int
	// aheadMS is how far the shard's clock is ahead, and thereAheadMS that of the other cluster.
	aheadMS, thereAheadMS uint64
	slots                 key.Slots

	deposed, refusesNotes bool

	there    map[string]string
	number   uint64 // of the table there
	restored bool
	shards   int32
	history  uint64
	requests int
	received []kv.Duplicate
	changes  []feed.Change
	fail     func(slot uint16) error
}

func inWorld(t *testing.T, to setting.Duplication, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		log := logrus.New()
		log.SetOutput(io.Discard)
		w := &world{runner: New(jobs.New(jobs.Options{}), time.Now, "", logrus.NewEntry(log)), records: map[string]string{}, there: map[string]string{}, number: 2, shards: 2}
		w.slots = key.AllSlots
		w.target = Target{Number: 7, To: to, Source: w}
		w.connectWith(func() (remote, error) { return w, nil })
		defer w.runner.Close()
		defer w.lock()()
		test(t, w)
	})
}

// connectWith replaces the connection to a cluster that reports no id.
func (w *world) connectWith(connect func() (remote, error)) {
	w.runner.connect = func(context.Context, *setting.Duplication, metaGroup) (remote, metaGroup, error) {
		to, err := connect()
		return withoutLeftovers{to}, metaGroup{}, err
	}
}

func (w *world) lock() (unlock func()) {
	w.mu.Lock()
	return w.mu.Unlock
}

// run lets the shard be led for a while.
func (w *world) run(d time.Duration) ops.Duplication {
	targets := []Target{w.target}
	w.mu.Unlock()
	defer w.mu.Lock()
	w.runner.Tick(targets)
	time.Sleep(d)
	synctest.Wait()
	return w.runner.Status()[0]
}

func nowMS() uint64 { return uint64(time.Now().UnixMilli()) }

func stored(n int) []byte { return key.AppendStored(nil, []byte{byte(n)}, nil) }

func (w *world) note(change func(*feed.Writer)) {
	var f feed.Writer
	f.Reset(nowMS() + w.aheadMS)
	change(&f)
	w.batches = append(w.batches, f.Bytes())
}

// fill gives a value to records all over the slots.
func (w *world) fill(value string) {
	for n := range 20 {
		w.put(n, value)
	}
}

func (w *world) put(n int, value string) {
	w.records[string(stored(n))] = value
	w.note(func(f *feed.Writer) { f.Put(stored(n), []byte(value), 0, false) })
}

// The Source.

func (w *world) ChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	defer w.lock()()
	out := shard.Changes{At: feed.Position{History: 1 + w.recovered, Version: uint64(len(w.batches))}, UntilMS: nowMS()}
	if at.History == 0 {
		return out, nil
	}
	if at.Version < w.forgotten || at.History != out.At.History {
		return out, kv.ErrOutdated
	}
	for v := at.Version; v < out.At.Version; v++ {
		out.Page = feed.AppendBatch(out.Page, v+1, w.batches[v])
		if len(out.Page) >= maxBytes {
			out.At.Version, out.UntilMS = v+1, feed.Stamp(w.batches[v])
		}
	}
	return out, nil
}

// CopyPart gives one record at a time.
func (w *world) CopyPart(from []byte, _ int) (shard.Part, error) {
	defer w.lock()()
	for _, k := range slices.Sorted(maps.Keys(w.records)) {
		if c := (feed.Change{Kind: feed.Put, Key: []byte(k), Value: []byte(w.records[k])}); bytes.Compare(c.Key, from) >= 0 {
			return shard.Part{Page: c.AppendTo(nil, 1), From: from, To: []byte(k + "\x00")}, nil
		}
	}
	w.copies++
	return shard.Part{From: from, To: key.StoredEnd, Last: true}, nil
}

func (*world) CopiedRules() ([]byte, error) { return nil, nil }

func (*world) HiddenBy(_, _ []byte) (bool, []byte, error) { return false, nil, nil }

func (w *world) Sent(uint64) ([]byte, error) {
	defer w.lock()()
	return w.cursor, nil
}

func (w *world) NoteSent(_ uint64, cursor []byte, done func(error)) {
	defer w.lock()()
	if w.refusesNotes {
		done(kv.ErrTimeout)
		return
	}
	w.cursor = cursor
	done(nil)
}

func (*world) Received(_, _ uint64, _ key.Slots) (uint64, error) { return 0, nil }

func (*world) HeardFromOthers(uint64) (uint64, error) { return 0, nil }

func (w *world) Destination() shard.Destination {
	defer w.lock()()
	return shard.Destination{History: 1 + w.recovered}
}

func (w *world) Restamp(r command.Restamp, done func(error)) {
	defer w.lock()()
	for _, k := range r.Keys {
		w.note(func(f *feed.Writer) {
			f.From(feed.Origin{Table: 7, Version: 1}, r.ToMS)
			f.Put(k, []byte(w.records[string(k)]), 0, true)
		})
		w.restamped++
	}
	done(nil)
}

func (w *world) Unlocked() bool {
	defer w.lock()()
	return !w.locked
}

func (*world) Applied() <-chan struct{}   { return nil }
func (*world) PushClock(done func(error)) { done(nil) }

func (w *world) ReadBarrier(done func(error)) {
	defer w.lock()()
	if w.deposed {
		done(kv.ErrNotLeader)
		return
	}
	done(nil)
}

func (w *world) Slots() key.Slots {
	defer w.lock()()
	return w.slots
}

// The remote.

func (w *world) Successor(context.Context, setting.Model) (uint64, error) {
	defer w.lock()()
	if w.restored || len(w.there) > 0 {
		return 0, nil
	}
	return w.number, nil
}

func (w *world) Duplicate(_ context.Context, slot uint16, _ uint64, d *kv.Duplicate) (toolapi.Duplicated, error) {
	defer w.lock()()
	out := toolapi.Duplicated{Table: w.number, History: w.history, Restored: w.restored, NowMS: nowMS() + w.thereAheadMS,
		Slots: key.PartitionSlots(key.PartitionAt(slot, w.shards), w.shards), ReleaseLevel: release.Latest}
	if w.fail != nil {
		if err := w.fail(slot); err != nil {
			return out, err
		}
	}
	switch {
	case d == nil:
		return out, nil
	case !d.Valid():
		return out, kv.ErrInvalid
	case d.LatestMS() > out.NowMS+farAhead:
		return out, client.ErrBusy
	case !out.Slots.Holds(d.Slots):
		return out, toolapi.ErrShardSplit
	}
	w.requests++
	w.received = append(w.received, *d)
	return out, d.Each(func(_ uint64, c *feed.Change) error {
		w.changes = append(w.changes, *c)
		w.there[string(c.Key)] = string(c.Value)
		return nil
	})
}

func (*world) DuplicateChecked(context.Context, *kv.Duplicate, toolapi.Check) (toolapi.Duplicated, error) {
	panic("withoutLeftovers replaces this method")
}

// withoutLeftovers passes the parts of a first copy to the Duplicate method of a world or of its wrapper.
type withoutLeftovers struct{ remote }

func (r withoutLeftovers) DuplicateChecked(
	ctx context.Context, d *kv.Duplicate, _ toolapi.Check,
) (toolapi.Duplicated, error) {
	return r.Duplicate(ctx, uint16(d.Slots.From), d.Table, d)
}

// afterFirstCopy makes the next copy a later one, which implies deletes.
func (w *world) afterFirstCopy() { w.cursor = (&cursor{Anew: true, Former: w.number}).encode() }

func (*world) DuplicateRules(context.Context, uint16, []byte, []byte) (toolapi.Duplicated, error) {
	return toolapi.Duplicated{Slots: key.AllSlots}, nil
}

func (w *world) DuplicateToPegasus(_ context.Context, _ int8, changes []feed.Change) error {
	defer w.lock()()
	w.requests++
	w.changes = append(w.changes, changes...)
	for _, c := range changes {
		w.there[string(c.Key)] = string(c.Value)
	}
	return nil
}

func (*world) Partitions(context.Context) (int, error) { return 1, nil }
