package apply

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/gaps"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

// tinyLimits make a hash key of a few records large.
var tinyLimits = Limits{Records: 4, Expiries: 2}

// shown is a record as readers see it.
type shown struct {
	value              string
	expiry             object.Expiry
	writtenMS, version uint64
}

func shownOf(h record.Header, value []byte) shown {
	return shown{string(value), h.Expiry(), h.WriteTimeMS, h.Index}
}

// eachRow visits the rows of a range of an engine.
func eachRow(t testing.TB, e engine.Engine, o engine.IterOptions, visit func(k, stored []byte)) {
	it, err := e.NewIter(o)
	require.NoError(t, err)
	defer it.Close()
	var p engine.Page
	for it.Next(7, 1<<20, &p) == nil && p.Len() > 0 {
		for i := range p.Len() {
			visit(p.Key(i), p.Value(i))
		}
	}
}

// shownAt returns the live records by a walk, and checks that lookups agree with it.
func (r *replica) shownAt(ms uint64, keys [][]byte) map[string]shown {
	st, all := r.State(), map[string]shown{}
	view := deferred.Over(r.engine, st.Deferred, st.Wipes())
	take := func(into map[string]shown, k, stored []byte) {
		h, value, err := record.Decode(stored)
		require.NoError(r.t, err)
		if !h.Expiry().Over(ms) && !st.Drops.Wiped(k, h.Index, h.WriteTimeMS) {
			into[string(k)] = shownOf(h, value)
		}
	}
	eachRow(r.t, view, engine.IterOptions{Upper: engine.InternalPrefix, GoneAtMS: ms}, func(k, stored []byte) { take(all, k, stored) })
	var p engine.Page
	require.NoError(r.t, view.MultiGet(keys, &p))
	looked := map[string]shown{}
	for i, k := range keys {
		stored, found, err := view.Get(k, []byte("x"))
		if err != nil || found != p.Found(i) || string(stored[1:]) != string(p.Value(i)) {
			r.t.Fatalf("Get and MultiGet differ on %q: %v", k, err)
		}
		if found {
			take(looked, k, stored[1:])
		}
	}
	require.Equal(r.t, all, looked)
	return all
}

// lazyTwins gives the same random writes to a replica that carries them out eagerly, and to one that does so lazily.
type lazyTwins struct {
	t           *testing.T
	rnd         *rand.Rand
	eager, lazy *replica
	log         [][]byte // of lazy
	ms          uint64
	follow      bool
	level       int32
	duplicated  bool
	isolated    bool // no further write comes from another cluster
	keys        [][]byte

	mirror map[string]shown    // what a consumer makes of lazy's feed
	read   uint64              // up to this version
	before [2]map[string]shown // what eager and lazy have shown last
	rules  int                 // entries after which there were rules
}

var twinKeys = []string{"a", "b"}

const twinFields = 14

func (w *lazyTwins) name() []byte { return fmt.Appendf(nil, "f%02d", w.rnd.IntN(twinFields)) }

// expiry is the end of a second, or in a table that is not duplicated any millisecond.
func (w *lazyTwins) expiry() int64 {
	ms := int64(w.ms)/1000*1000 + 999 + 1000*w.rnd.Int64N(2)*w.rnd.Int64N(200)
	if !w.duplicated {
		ms += 10 * w.rnd.Int64N(100)
	}
	return ms
}

func (w *lazyTwins) op(ops []byte) []byte {
	const timed = object.Timed | object.Absolute
	switch w.rnd.IntN(16) {
	case 0:
		return object.AppendOp(ops, object.Delete, 0, 0)
	case 1, 2, 3, 4:
		return object.AppendOp(ops, object.Expire, timed, w.expiry())
	case 5:
		return object.AppendOp(ops, object.Expire, object.Persist, 0)
	case 6:
		return object.AppendOp(object.AppendOp(ops, object.SetString, 0, 0, []byte("s")), object.TakeString, object.Remove, 0)
	case 7:
		return object.AppendOp(ops, object.ExpireFields, timed, w.expiry(), w.name(), w.name())
	case 8:
		return object.AppendOp(ops, object.TakeFields, object.Remove, 0, w.name(), w.name(), w.name())
	case 9:
		return object.AppendOp(object.AppendOp(ops, object.AllFields, 0, 0), object.ExpiryOf, object.Absolute, 0)
	}
	var args [][]byte
	for range 1 + w.rnd.IntN(2)*w.rnd.IntN(twinFields) {
		args = append(args, w.name(), fmt.Append(nil, w.ms))
	}
	return object.AppendOp(ops, object.SetFields, 0, 0, args...)
}

func (w *lazyTwins) write() kv.Write {
	hashKey := twinKeys[w.rnd.IntN(len(twinKeys))]
	switch n := w.rnd.IntN(40); {
	case n < 3:
		return put(hashKey, string(w.name()), "p", 0)
	case n < 4:
		return remove(hashKey, string(w.name()))
	case n < 8:
		return &kv.Txn{HashKey: []byte(hashKey), Then: []kv.Mutation{
			set(string(w.name()), "before", 0), {Kind: kv.KindRemoveRange, SortKey: w.name()[:w.rnd.IntN(4)], Value: w.name()[:3*w.rnd.IntN(2)]},
			set(string(w.name()), "after", 0),
		}[:2+w.rnd.IntN(2)]}
	case n < 9:
		return &kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeName, Name: w.name()}}
	case n < 12 && w.stamps():
		return &kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll, BeforeMS: w.ms - 50 - 100*w.rnd.Uint64N(30)}}
	}
	ops := w.op(nil)
	for w.rnd.IntN(3) == 0 {
		ops = w.op(ops)
	}
	return &kv.Edit{HashKey: []byte(hashKey), Ops: ops, MaxValue: 100}
}

// foreign is a write of another cluster that has been on its way for a while.
func (w *lazyTwins) foreign() kv.Write {
	c := feed.Change{Kind: feed.Put, Key: w.keys[w.rnd.IntN(len(w.keys))], Value: []byte("far"), TimeMS: w.ms - 5 - 100*w.rnd.Uint64N(10)}
	if w.rnd.IntN(3) == 0 {
		c.Exact.KeyMS = uint64(w.expiry())
	}
	return &kv.Duplicate{Table: 9, Slots: key.AllSlots, Page: c.AppendTo(nil, w.ms)}
}

func (w *lazyTwins) header(k command.Kind) command.Header {
	return command.Header{Kind: k, StampMS: w.ms, Follow: w.follow, Level: w.level}
}

func (w *lazyTwins) stamps() bool { return release.StampedRules.In(w.level) }

func (w *lazyTwins) onLazy(e []byte) []kv.Outcome {
	w.log = append(w.log, e)
	return w.lazy.run(e)
}

func (w *lazyTwins) both(writes ...kv.Write) {
	eager := make([][]byte, len(writes))
	for i, x := range writes {
		eager[i] = command.AppendWrite(nil, x, nil)
		kv.UseLazy(x)
		if step, ok := x.(*kv.KeyStep); ok {
			step.Lazy = true
		}
	}
	var got []kv.Outcome
	e := command.AppendHeader(nil, w.header(command.KindWrites))
	for i, out := range w.onLazy(entry(w.header(command.KindWrites), writes...)) {
		if !out.Waits {
			e, got = append(e, eager[i]...), append(got, out)
		}
	}
	if len(got) == 0 {
		return
	}
	for i, want := range w.eager.run(e) {
		require.Equal(w.t, want.Status, got[i].Status)
		require.Equal(w.t, want.Results, got[i].Results)
	}
}

func (w *lazyTwins) step(r *deferred.Rule) {
	w.onLazy(command.Rewrite{Short: len(w.log)%5 == 0, Prefix: r.Prefix()}.AppendTo(command.AppendHeader(nil, w.header(command.KindRewrite))))
}

// consume brings the mirror up to date. Only a put may follow a record that is gone, and it must say so.
func (w *lazyTwins) consume() {
	st := w.lazy.State()
	lower, upper := ChangesRange(w.read+1, st.Version()+1)
	eachRow(w.t, w.lazy.engine, engine.IterOptions{Lower: lower, Upper: upper, Reverse: true}, func(_, batch []byte) {
		require.NoError(w.t, feed.Read(batch, func(c *feed.Change) error {
			old, had := w.mirror[string(c.Key)]
			switch h := (record.Header{Expire: c.Expire, Exact: c.Exact, WriteTimeMS: c.TimeMS}); c.Kind {
			case feed.Put:
				require.False(w.t, had && old.expiry.LastMS() == 0 && !c.Existed, "the remove of %q is missing", c.Key)
				w.mirror[string(c.Key)] = shownOf(h, c.Value)
			case feed.Remove:
				delete(w.mirror, string(c.Key))
			default:
				rule, _ := kv.DecodeWipeRule(c.Key)
				maps.DeleteFunc(w.mirror, func(stored string, s shown) bool {
					_, _, sortKey, _ := key.DecodeStored([]byte(stored))
					return rule.Matches(sortKey, s.writtenMS)
				})
			}
			return nil
		}))
	})
	w.read = st.Version()
}

// alike reduces records to what must agree between the twins: the tenth of a second in which they were written, and
// whether their versions have changed since before. Rules without stamps give neither.
func (w *lazyTwins) alike(now, before map[string]shown) map[string]shown {
	out := map[string]shown{}
	for k, s := range now {
		s.writtenMS, s.version = s.writtenMS/100, min(s.version^before[k].version, 1)
		if !w.stamps() {
			s.writtenMS, s.version = 0, 0
		}
		out[k] = s
	}
	return out
}

// sweep has both twins delete what is wiped, and forget the wipes.
func (w *lazyTwins) sweep() {
	of := func(r *replica) []byte {
		st, view := r.State(), *r
		view.engine = deferred.Over(r.engine, st.Deferred, st.Wipes())
		return view.sweepOfDrops().AppendTo(command.AppendHeader(nil, w.header(command.KindSweep)))
	}
	w.eager.run(of(w.eager))
	w.onLazy(of(w.lazy))
}

func (w *lazyTwins) compare() {
	ms := w.ms + 50
	want, got := w.eager.shownAt(ms, w.keys), w.lazy.shownAt(ms, w.keys)
	require.Equal(w.t, w.alike(want, w.before[0]), w.alike(got, w.before[1]))
	w.before = [2]map[string]shown{want, got}
	rules := w.lazy.State().Deferred
	if rules != nil {
		w.rules++
	}
	if !w.follow {
		return
	}
	if w.consume(); rules.OwedSinceMS(key.AllSlots) == 0 {
		live := map[string]shown{}
		for k, s := range w.mirror {
			if !s.expiry.Over(ms) {
				live[k] = s
			}
		}
		require.Equal(w.t, w.alike(want, want), w.alike(live, live), "the feed")
	}
}

func (w *lazyTwins) next() {
	w.ms += 100
	if w.rnd.IntN(25) == 0 {
		w.ms += 1000 * w.rnd.Uint64N(90)
	}
	due := w.lazy.State().Deferred.Due(w.ms)
	switch n := w.rnd.IntN(100); {
	case n < 55 && len(due) > 0:
		w.step(due[w.rnd.IntN(len(due))])
	case n > 85 && w.duplicated && !w.isolated:
		w.both(w.foreign())
	case n == 61 && w.stamps():
		w.sweep()
	case n == 60 && !w.follow && !w.duplicated:
		w.follow, w.mirror, w.read = true, w.lazy.shownAt(w.ms, w.keys), w.lazy.State().Version()
		w.onLazy(command.AppendHeader(nil, w.header(command.KindNoop)))
	default:
		w.both([]kv.Write{w.write(), w.write(), w.write()}[w.rnd.IntN(3):]...)
	}
	if w.compare(); w.rnd.IntN(40) == 0 && w.lazy.State().Deferred.OwedSinceMS(key.AllSlots) == 0 && !w.duplicated {
		w.follow = false
	}
}

// lasting returns the rows that every replica must have.
func (r *replica) lasting() (rows []string) {
	eachRow(r.t, r.engine, engine.IterOptions{}, func(k, stored []byte) {
		if !engine.FilterDrop(k, stored, r.State().PurgeSec()) {
			rows = append(rows, fmt.Sprintf("%q = %q", k, stored))
		}
	})
	return rows
}

// replayRoughly applies the log in longer runs, with caches, compactions and restarts.
func (w *lazyTwins) replayRoughly() *replica {
	r, known := newReplica(w.t), NewKnown(1<<12)
	index := gaps.Over(r.engine)
	defer index.Wait()
	r.engine, r.Number, r.limits = index, 1, w.lazy.limits
	for log := w.log; len(log) > 0; {
		n := min(len(log), 1+w.rnd.IntN(12))
		r.Remember(known)
		r.run(log[:n]...)
		log = log[n:]
		r.engine.SetClock(r.State().PurgeSec())
		require.NoError(w.t, r.engine.Compact(w.t.Context(), engine.CompactOptions{}))
		if w.rnd.IntN(4) == 0 {
			st, err := Load(r.engine, key.AllSlots)
			require.NoError(w.t, err)
			r.Applier = New(r.Identity, st)
			r.limits = w.lazy.limits
		}
	}
	return r
}

func newLazyTwins(t *testing.T, rnd *rand.Rand, level int32) *lazyTwins {
	w := &lazyTwins{t: t, level: level, rnd: rnd, eager: newReplica(t), lazy: newReplica(t), ms: stampAt(now)}
	w.eager.Number, w.lazy.Number, w.lazy.limits = 1, 1, tinyLimits
	for _, hashKey := range twinKeys {
		for i := range twinFields {
			w.keys = append(w.keys, enc(hashKey, fmt.Sprintf("f%02d", i)))
		}
	}
	return w
}

// finish checks that another replica stores the same, and that all rules end.
func (w *lazyTwins) finish() {
	require.Equal(w.t, w.lazy.lasting(), w.replayRoughly().lasting())

	for w.ms += 1_000_000; w.lazy.State().Deferred != nil; w.compare() {
		w.step(w.lazy.State().Deferred.Due(w.ms)[0])
	}
}

const twinSeeds = 48

// levelOfSeed gives some seeds the entries of earlier releases.
func levelOfSeed(seed uint64) int32 {
	if seed < 24 {
		return 0
	}
	return release.Latest
}

func TestLazyWritesDoWhatEagerOnesDo(t *testing.T) {
	skip.IfShort(t)
	for seed := range uint64(twinSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newLazyTwins(t, rand.New(rand.NewPCG(seed, 0)), levelOfSeed(seed))
			if w.duplicated = seed%3 == 0; w.duplicated {
				w.follow, w.mirror = seed%2 == 0, map[string]shown{}
				w.both(w.foreign())
			}
			for range 500 {
				w.next()
			}
			require.Greater(t, w.rules, 50)
			w.finish()
		})
	}
}

// writeCounter also counts the rows that are written.
type writeCounter struct {
	engine.Engine
	read *rowCounter
}

func (c writeCounter) NewIter(o engine.IterOptions) (engine.Iter, error) { return c.read.NewIter(o) }

func (c writeCounter) Apply(b *engine.Batch) error {
	c.read.rows += b.Len()
	return c.Engine.Apply(b)
}

func TestLazyWritesDoNotGrowWithTheHashKey(t *testing.T) {
	skip.IfShort(t)
	const fields = 20_000
	hset := func(ops []byte) []byte { return object.AppendOp(ops, object.SetFields, 0, 0, []byte("new"), nil) }
	expire := object.AppendOp(nil, object.Expire, object.Timed, 5000)
	lazily := func(ops ...[]byte) kv.Write {
		return &kv.Edit{HashKey: []byte("h"), Ops: slices.Concat(ops...), MaxValue: 9, Lazy: true}
	}
	step := func(do kv.KeyAction, ops []byte) kv.Write {
		s := keyStepOf(do, partOf("h", ops))
		s.Lazy = true
		return s
	}
	persist := object.AppendOp(nil, object.Expire, object.Persist, 0)
	for name, writes := range map[string][]kv.Write{
		"EXPIRE in a commit": {step(kv.KeyCommit, hset(expire))},
		"PERSIST in a lock":  {lazily(expire), step(kv.KeyLock, persist), nil, step(kv.KeyRollForward, nil)},
		"DEL":                {lazily(object.AppendOp(nil, object.Delete, 0, 0))},
		"SET":                {lazily(object.AppendOp(nil, object.SetString, 0, 0, nil))},
		"EXPIRE, PERSIST":    {lazily(expire), lazily(persist)},
		"HSET after expiry":  {lazily(expire), nil, lazily(hset(nil)), lazily(expire)},
		"DEL, HSET, EXPIRE":  {lazily(hset(object.AppendOp(nil, object.Delete, 0, 0)), expire)},
		"range, then a read": {&kv.Txn{HashKey: []byte("h"), Lazy: true, Then: []kv.Mutation{{Kind: kv.KindRemoveRange}, {Kind: kv.KindGet}}}},
	} {
		for _, follow := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", follow), func(t *testing.T) {
				r, h := newReplica(t), command.Header{StampMS: stampAt(now), Follow: follow}
				var b engine.Batch
				for i := range fields {
					b.PutHeader(enc("h", fmt.Sprint(i)), record.Header{}, nil)
				}
				require.NoError(t, r.engine.Apply(&b))
				counted := &rowCounter{Storage: r.engine}
				r.engine = writeCounter{r.engine, counted}
				for _, w := range writes {
					if counted.rows = 0; w == nil {
						h.StampMS += 10_000
						continue
					}
					require.Equal(t, kv.OK, r.run(entry(h, w))[0].Status)
					most := EagerLimits.Records + 2*walkRows
					if _, ok := w.(*kv.KeyStep); ok {
						most *= 2
					}
					require.Less(t, counted.rows, most)
				}
			})
		}
	}
}

// A sliding expiry must not cost a pass for each renewal, and must not hold compactions back for long.
func TestRenewedExpiryIsTakenOutOfTheRecordsOnce(t *testing.T) {
	r := newReplica(t)
	r.limits = tinyLimits
	edit := func(sec uint32, ops []byte) {
		r.at(sec, &kv.Edit{HashKey: []byte("h"), Ops: ops, MaxValue: 9, Lazy: true})
	}
	edit(now, object.AppendOp(object.AppendOp(nil, object.SetFields, 0, 0, []byte("a"), nil), object.Expire, object.Timed, 3_600_000))
	for i := range 40 {
		r.at(now, put("h", fmt.Sprint(i), "v", 0))
	}
	steps := 0
	for sec := uint32(now); sec < now+3000; sec += 10 {
		edit(sec, object.AppendOp(nil, object.Expire, object.Timed, 3_600_000))
		for ; len(r.State().Deferred.Due(stampAt(sec))) > 0; steps++ {
			r.run(other(command.KindRewrite, sec, command.Rewrite{Prefix: enc("h", "")}.AppendTo(nil)))
		}
		require.GreaterOrEqual(t, r.State().PurgeSec()+60, sec)
	}
	require.Equal(t, 11, steps)
	require.Len(t, r.State().Deferred.Near(enc("h", "")), 1)
}
