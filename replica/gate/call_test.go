package gate_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/peer"
	"github.com/arionkv/arion/test/gatetest"
)

// metas are real connections to other servers, with meta servers that the test plays.
type metas struct {
	*peer.Peers
	mu     sync.Mutex
	tables []*gate.Description
	leader string
	down   bool
}

func newMetas(t testing.TB, tables ...*gate.Description) *metas {
	pool := rpc.NewPool(rpc.PoolOptions{})
	t.Cleanup(pool.Close)
	return &metas{Peers: peer.New(pool, nil), tables: tables}
}

var errMetasDown = errors.New("no meta server answers")

func (m *metas) Tables() ([]*gate.Description, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down {
		return nil, errMetasDown
	}
	return m.tables, nil
}

func (m *metas) Routes(string) (gate.Routes, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return gate.Routes{RouteID: gatetest.Table, Leaders: []string{m.leader}}, nil
}

func (m *metas) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// pair is the server that a client has reached, and the one that leads the table. They may be the same.
type pair struct {
	origin, leader *gatetest.Node
	metas          *metas
	address        string // of the leader
}

// twoNodes starts a leader, and a server without a replica that forwards to it.
func twoNodes(t testing.TB, o gatetest.Options) pair {
	p := pair{leader: gatetest.Start(t, o)}
	mux := rpc.NewMux()
	peer.Register(mux, p.leader.Gate)
	p.address = p.leader.Listen(p.leader.Port(mux), gatetest.Server)
	p.metas = newMetas(t, p.leader.Gate.Replicated(gatetest.Table))
	o.Follows, o.Peers, o.Engines = true, p.metas, nil
	p.origin = gatetest.Start(t, o)
	p.origin.Drain()
	p.origin.SetLeader(p.address)
	return p
}

// bothWays runs a test on a leader, and through another server.
func bothWays(t *testing.T, o gatetest.Options, test func(*testing.T, pair)) {
	t.Parallel()
	o.Rules = rules
	t.Run("local", func(t *testing.T) {
		t.Parallel()
		n := gatetest.Start(t, o)
		test(t, pair{origin: n, leader: n})
	})
	t.Run("forwarded", func(t *testing.T) {
		t.Parallel()
		test(t, twoNodes(t, o))
	})
}

func newCall(user string, op load.Op) *gate.Call {
	return &gate.Call{Who: gatetest.User(user), Peer: "client:1", Table: gate.Named(gatetest.TableName), Op: op}
}

func getCall(user, hashKey string) *gate.Call {
	c := newCall(user, load.Get)
	c.Key = stored(hashKey)
	return c
}

func writeCall(user string, op load.Op, w kv.Write) *gate.Call {
	c := newCall(user, op)
	c.Write = w
	return c
}

func putCall(user, hashKey, value string) *gate.Call {
	return writeCall(user, load.Put, &kv.Put{Key: stored(hashKey), Value: []byte(value)})
}

func queryCall(user string, q kv.Query) *gate.Call {
	c := newCall(user, load.Scan)
	c.Query = q
	return c
}

// do runs a call with time to spare, unless it has a deadline.
func (p pair) do(c *gate.Call) *gate.Call {
	ctx, cancel := context.WithTimeout(context.Background(), gatetest.Patience)
	defer cancel()
	_ = p.origin.Gate.Do(ctx, c) // it is c.Err
	return c
}

func (p pair) must(t testing.TB, c *gate.Call) *gate.Call {
	t.Helper()
	require.NoError(t, p.do(c).Err)
	return c
}

// scan reads the whole table in pages, and returns the hash keys and the keys at which the pages have ended.
func (p pair) scan(t *testing.T, user string, q kv.Range) (hashKeys []string, cursors [][]byte) {
	q.Upper = key.StoredEnd
	for c := queryCall(user, &q); ; q.Lower = slices.Clone(c.Next) {
		for _, row := range p.must(t, c).Rows {
			_, hashKey, _, err := key.DecodeStored(row.Key)
			require.NoError(t, err)
			hashKeys = append(hashKeys, string(hashKey))
		}
		if c.Status == kv.OK {
			return hashKeys, cursors
		}
		require.Equal(t, kv.Incomplete, c.Status)
		cursors = append(cursors, slices.Clone(c.Next))
	}
}

func TestCallsWriteAndRead(t *testing.T) {
	bothWays(t, gatetest.Options{Shards: 2}, func(t *testing.T, p pair) {
		written := p.must(t, writeCall("root", load.Put, &kv.Put{Key: stored("a"), Value: []byte("40"), Expire: 1 << 31}))
		got := p.must(t, getCall("bob", "a"))
		require.Equal(t, kv.Record{Value: []byte("40"), Expire: 1 << 31, Version: written.Outcome.Version, WriteTimeMS: got.Record.WriteTimeMS}, got.Record)
		require.InDelta(t, time.Now().Unix()-key.EpochUnix, got.NowSec, 600)
		require.Equal(t, kv.NotFound, p.must(t, getCall("bob", "none")).Status)
		require.EqualValues(t, -2, p.must(t, writeCall("root", load.Incr, &kv.Add{Key: stored("a"), Delta: -42})).Outcome.Sum)

		txn := p.must(t, writeCall("root", load.Txn, &kv.Txn{HashKey: []byte("a"), Then: []kv.Mutation{
			{Kind: kv.KindGet}, {Kind: kv.KindPut, SortKey: []byte("x"), Value: []byte("1")}, {Kind: kv.KindPut, SortKey: []byte("y"), Value: []byte("2")},
		}}))
		require.Equal(t, "-2", string(txn.Outcome.Got[0].Value))

		span := kv.SpanOf([]byte("a"), nil)
		lookup := p.must(t, queryCall("bob", &kv.Lookup{Prefix: span.Lower, Keys: [][]byte{[]byte("y"), []byte("z")}}))
		require.Equal(t, []string{"y", "2"}, []string{string(lookup.Rows[0].Key), string(lookup.Rows[0].Value)})
		require.Len(t, lookup.Rows, 1)

		last := p.must(t, queryCall("bob", &kv.Range{Span: span, Reverse: true, KeyFrom: len(span.Lower), Want: kv.Want{MaxRows: 1}}))
		require.Equal(t, kv.Incomplete, last.Status)
		require.Equal(t, "y", string(last.Rows[0].Key))

		counted := queryCall("bob", &kv.Range{Span: span})
		counted.CountOnly = true
		require.Equal(t, 3, p.must(t, counted).Count)
		require.Empty(t, counted.Rows)

		large := string(make([]byte, 900<<10))
		p.must(t, putCall("root", "large", large))
		require.Equal(t, large, string(p.must(t, getCall("bob", "large")).Record.Value))
		poor := getCall("bob", "large")
		poor.Afford = func(int) bool { return false }
		require.ErrorIs(t, p.do(poor).Err, kv.ErrBusy)
	})
}

func TestCallsScanAndWipeAWholeTable(t *testing.T) {
	bothWays(t, gatetest.Options{Shards: 4}, func(t *testing.T, p pair) {
		var all, adas []string
		for i := range 20 {
			all, adas = append(all, fmt.Sprint("a", i), fmt.Sprint("secret", i)), append(adas, fmt.Sprint("a", i))
		}
		for _, k := range all {
			p.must(t, putCall("root", k, "v"))
		}
		found, _ := p.scan(t, "bob", kv.Range{Want: kv.Want{MaxRows: 3}})
		require.ElementsMatch(t, all, found)

		found, cursors := p.scan(t, "bob", kv.Range{MaxExamined: 2, HashKeys: kv.Filter{Match: kv.MatchPrefix, Pattern: []byte("none")}})
		require.Empty(t, found)
		require.GreaterOrEqual(t, len(cursors), len(all)/2-1, "empty pages bound the work of a filter")

		found, cursors = p.scan(t, "ada", kv.Range{MaxExamined: 1})
		require.ElementsMatch(t, adas, found)
		for _, cursor := range cursors {
			require.NotContains(t, string(cursor), "secret")
		}

		wipe := &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}}
		require.ErrorIs(t, p.do(writeCall("ada", load.MultiRemove, wipe)).Err, kv.ErrForbidden)
		p.must(t, writeCall("root", load.MultiRemove, wipe))
		found, _ = p.scan(t, "bob", kv.Range{})
		require.Empty(t, found)
	})
}

func TestCallsRejectWhatTheyCannotCarry(t *testing.T) {
	p := pair{origin: node(t, gatetest.Options{})}
	whole := kv.Span{Upper: key.StoredEnd}
	for name, c := range map[string]*gate.Call{
		"no key":            newCall("root", load.Get),
		"no write":          newCall("root", load.Put),
		"no query":          newCall("root", load.Scan),
		"an invalid write":  writeCall("root", load.Put, &kv.Put{}),
		"another model":     writeCall("root", load.Put, &kv.Drop{Slots: key.AllSlots, BeforeMS: 1}),
		"two hash keys":     queryCall("root", &kv.Lookup{Keys: [][]byte{stored("a"), stored("b")}}),
		"a reverse scan":    queryCall("root", &kv.Range{Span: whole, Reverse: true}),
		"a function":        queryCall("root", &kv.Range{Span: whole, Where: func([]byte, *kv.Record) bool { return true }}),
		"a cursor":          queryCall("root", kv.Resume(1)),
		"too short a key":   queryCall("root", &kv.Lookup{Keys: [][]byte{stored("a")}, KeyFrom: 100}),
		"an unknown op":     newCall("root", load.Ops),
		"a wipe of no rule": writeCall("root", load.MultiRemove, &kv.Wipe{}),
	} {
		require.ErrorIs(t, p.do(c).Err, kv.ErrInvalid, name)
	}
}

func TestCallsAreCheckedAndAuditedOnce(t *testing.T) {
	bothWays(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "all"}}, func(t *testing.T, p pair) {
		for _, tc := range []struct {
			call *gate.Call
			want error
			line string
		}{
			{putCall("ada", "a", "v"), nil, "ada put a: done"},
			{getCall("bob", "a"), nil, "bob get a: done"},
			{putCall("ada", "b", "v"), kv.ErrForbidden, "ada put b: not allowed"},
			{putCall("bob", "a", "v"), kv.ErrForbidden, "bob put a: not allowed"},
			{getCall("eve", "a"), kv.ErrForbidden, "eve get a: not allowed"},
			{putCall("fay", "a", string(make([]byte, 1000))), nil, "fay put a: done"},
			{putCall("fay", "a", "v"), auth.ErrQuota, "fay put a: busy"},
		} {
			require.ErrorIs(t, p.do(tc.call).Err, tc.want, tc.line)
			if e := p.leader.Log.LastEntry(); e != nil {
				require.Equal(t, "client:1", e.Data["remote"])
			}
			require.Equal(t, []string{tc.line}, append(p.origin.AuditLines(), p.leader.AuditLines()...))
		}
		require.EqualValues(t, 2, sum(t, p.leader, "requests_total", "put"))
		for _, denial := range []string{"timeout*write", "reconfig*all"} {
			p.leader.Set(setting.DenyClients, denial)
			err := p.do(putCall("root", "a", "v")).Err
			require.ErrorIs(t, err, kv.ErrDenied)
			require.ErrorContains(t, err, setting.DenyClients)
		}
	})
}

func TestCallHeldPastItsDeadlineIsNotApplied(t *testing.T) {
	bothWays(t, gatetest.Options{Envs: map[string]string{"replica.write_throttling_by_size": "1*delay*400,100M*reject*0"}}, func(t *testing.T, p pair) {
		p.must(t, putCall("root", "first", string(make([]byte, 1000))))
		late := putCall("root", "late", "v")
		late.Deadline = time.Now().Add(50 * time.Millisecond)
		require.Error(t, p.do(late).Err)
		p.must(t, putCall("root", "last", "v")) // held as long, so it ends later
		require.Equal(t, kv.NotFound, p.must(t, getCall("bob", "late")).Status)
	})
}

func TestPipelinedCalls(t *testing.T) {
	bothWays(t, gatetest.Options{Shards: 2}, func(t *testing.T, p pair) {
		var done sync.WaitGroup
		calls := make([]*gate.Call, 3000) // more than one connection takes at a time
		run := func() {
			done.Add(len(calls))
			p.origin.Gate.Start(calls...)
			done.Wait()
		}
		for i := range calls {
			calls[i] = putCall("root", strconv.Itoa(i), strconv.Itoa(i))
			calls[i].Done, calls[i].Deadline = func(*gate.Call) { done.Done() }, time.Now().Add(gatetest.Patience)
		}
		run()
		for i, c := range calls {
			require.NoError(t, c.Err)
			c.Op, c.Key = load.Get, stored(strconv.Itoa(i))
		}
		run()
		for i, c := range calls {
			require.NoError(t, c.Err)
			require.Equal(t, strconv.Itoa(i), string(c.Record.Value))
		}
	})
}

func TestFindTable(t *testing.T) {
	t.Parallel()
	table := func(id int32, name, ttl string) *gate.Description {
		return &gate.Description{ID: id, Name: name, Envs: map[string]string{"default_ttl": ttl}}
	}
	ttl := func(value string) gate.TableRef { return gate.WithSetting("default_ttl", value) }
	m := newMetas(t, table(2, "other", "7"), table(3, "twin", "8"), table(4, "twin2", "8"))
	n := gatetest.Start(t, gatetest.Options{Rules: rules, Peers: m, Envs: map[string]string{"default_ttl": "5"}})
	find := func(user string, ref gate.TableRef) (int32, error) {
		found, err := n.Gate.FindTable(t.Context(), gatetest.User(user), ref)
		if err != nil {
			return 0, err
		}
		return found.ID, nil
	}
	check := func(user string, ref gate.TableRef, wantID int32, wantErr error) {
		t.Helper()
		id, err := find(user, ref)
		require.ErrorIs(t, err, wantErr)
		require.Equal(t, wantID, id)
	}
	m.change(func() { m.down = true })
	check("root", gate.Named("t"), 1, nil)
	check("root", ttl("5"), 1, nil)
	check("root", gate.Named("other"), 0, kv.ErrBusy)

	m.change(func() { m.down = false })
	check("eve", gate.Named("other"), 2, nil)
	check("eve", ttl("7"), 2, nil)
	check("root", ttl("8"), 0, kv.ErrInvalid)
	check("root", gate.Named("none"), 0, gate.ErrNoTable)
	check("root", gate.Named(""), 0, gate.ErrNoTable)
	check("root", gate.WithSetting("unset", ""), 0, gate.ErrNoTable)
	check("bob", gate.Named("other"), 0, kv.ErrForbidden)
	check("bob", gate.Named("none"), 0, kv.ErrForbidden)
	check("bob", ttl("7"), 0, gate.ErrNoTable)
	check("stranger", ttl("5"), 0, kv.ErrForbidden)

	m.change(func() { m.tables = append(m.tables, table(5, "new", "9")) })
	check("root", gate.Named("new"), 5, nil)

	m.change(func() { m.down = true })
	check("root", gate.Named("none"), 0, kv.ErrBusy)
	check("root", ttl("7"), 2, nil)
}

func TestCallFollowsItsTableRef(t *testing.T) {
	t.Parallel()
	p := twoNodes(t, gatetest.Options{Envs: map[string]string{"default_ttl": "500"}})
	bySetting := putCall("root", "a", "v")
	bySetting.Table = gate.WithSetting("default_ttl", "500")
	p.must(t, bySetting)

	p.metas.change(func() { p.metas.down = true })
	p.must(t, bySetting)

	p.leader.Change(func(c *arion.TableConfig) { c.Name, c.Envs["default_ttl"] = "renamed", "600" })
	p.metas.change(func() {
		p.metas.down, p.metas.tables = false, []*gate.Description{p.leader.Gate.Replicated(gatetest.Table)}
	})
	require.ErrorIs(t, p.do(bySetting).Err, gate.ErrNoTable, "the leader rejects what the origin has cached")
	require.ErrorIs(t, p.do(putCall("root", "a", "v")).Err, gate.ErrNoTable)
}

// serveWith has another server answer forwarded calls with handle, and returns its address and their number.
func (p pair) serveWith(handle rpc.Handler) (address string, calls *atomic.Int32) {
	mux, calls := rpc.NewMux(), new(atomic.Int32)
	if handle != nil {
		mux.Handle(frame.RPCArionForward, func(r *rpc.Request) { calls.Add(1); handle(r) })
	}
	return p.leader.Listen(p.leader.Port(mux), gatetest.Server), calls
}

func (p pair) start(c *gate.Call) (wait func() *gate.Call) {
	done := make(chan *gate.Call, 1)
	c.Deadline, c.Done = time.Now().Add(gatetest.Patience), func(c *gate.Call) { done <- c }
	p.origin.Gate.Start(c)
	return func() *gate.Call { return <-done }
}

func TestCallWaitsThroughAnElection(t *testing.T) {
	t.Parallel()
	p := twoNodes(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "all"}})
	incr := func() *gate.Call { return writeCall("root", load.Incr, &kv.Add{Key: stored("n"), Delta: 1}) }
	deposed, calls := p.serveWith(func(r *rpc.Request) { r.Fail(code.InvalidState) })
	p.origin.SetLeader(deposed)
	wait := p.start(incr())
	p.origin.Await("retries", func() bool { return calls.Load() >= 3 })
	p.origin.SetLeader("")
	p.metas.change(func() { p.metas.leader = p.address }) // who know it before gossip does
	c := wait()
	require.NoError(t, c.Err)
	require.EqualValues(t, 1, c.Outcome.Sum)
	require.Equal(t, []string{"root incr n: done"}, append(p.origin.AuditLines(), p.leader.AuditLines()...))

	p.origin.SetLeader(deposed)
	c = incr()
	c.Deadline = time.Now().Add(100 * time.Millisecond)
	require.Error(t, p.do(c).Err)
	require.Len(t, p.origin.AuditLines(), 1)
}

func TestUnansweredWriteIsNotRepeated(t *testing.T) {
	t.Parallel()
	p := twoNodes(t, gatetest.Options{})
	silent, calls := p.serveWith(func(r *rpc.Request) { r.Ignore() })
	p.origin.SetLeader(silent)
	write, read := p.start(putCall("root", "a", "v")), p.start(getCall("root", "a"))
	p.origin.Await("both calls", func() bool { return calls.Load() == 2 })
	p.origin.SetLeader(p.address)
	require.ErrorIs(t, write().Err, kv.ErrTimeout)
	require.NoError(t, read().Err, "a read is repeated")
	require.Equal(t, kv.NotFound, p.must(t, getCall("root", "a")).Status)

	failing, calls := p.serveWith(func(r *rpc.Request) { r.Fail(code.Unknown) })
	p.origin.SetLeader(failing)
	require.ErrorIs(t, p.do(putCall("root", "a", "v")).Err, kv.ErrTimeout)
	require.EqualValues(t, 1, calls.Load())
}

func TestOnlyServersMayForward(t *testing.T) {
	t.Parallel()
	p := twoNodes(t, gatetest.Options{Rules: rules})
	mux := rpc.NewMux()
	peer.Register(mux, p.leader.Gate)
	p.origin.SetLeader(p.leader.Listen(p.leader.Port(mux), "ada"))
	require.ErrorIs(t, p.do(putCall("root", "a", "v")).Err, kv.ErrForbidden)
}

// direct is a Link to a gate in this process, and the Forwarded that it makes.
type direct struct {
	*metas
	to       *gate.Gate
	receiver gate.Receiver
	request  []byte
	sent     func(request []byte)
}

func (d direct) NewLink(r gate.Receiver) gate.Link { d.receiver = r; return &d }

func (d *direct) Send(_ string, request []byte, _ time.Duration) {
	d.request = slices.Clone(request)
	d.sent(d.request)
	d.to.Serve(d)
}

func (d *direct) Payload() []byte             { return d.request }
func (d *direct) Answer(reply []byte, _ bool) { d.receiver.Receive(reply, nil) }
func (d *direct) Overdrawn() bool             { return false }
func (d *direct) Afford(int) bool             { return true }
func (d *direct) Queue(task func())           { go task() }

// through returns a server that forwards to a gate in this process, and shows each request to sent first.
func through(t testing.TB, to *gate.Gate, sent func(request []byte)) pair {
	p := pair{origin: gatetest.Start(t, gatetest.Options{Follows: true, Peers: direct{metas: newMetas(t), to: to, sent: sent}})}
	p.origin.SetLeader("leader")
	return p
}

func TestWipeThatFailsHalfWaySaysSo(t *testing.T) {
	t.Parallel()
	leader, requests := gatetest.Start(t, gatetest.Options{Shards: 2}), 0
	p := through(t, leader.Gate, func([]byte) {
		if requests++; requests == 2 {
			leader.Set(setting.DenyClients, "timeout*write")
		}
	})
	err := p.do(writeCall("root", load.MultiRemove, &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}})).Err
	require.Equal(t, kv.ErrTimeout, kv.Class(err))
	require.ErrorContains(t, err, "the slots below 8000")
}

func TestForwardedCallKeepsItsTrace(t *testing.T) {
	c := putCall("root", "a", "v")
	c.Trace = &[24]byte{0: 1, 16: 2}
	span := spansOf(t, gatetest.Start(t, gatetest.Options{}), func(g *gate.Gate) { through(t, g, func([]byte) {}).must(t, c) })["gate put"]
	require.Equal(t, c.Trace[:], slices.Concat(span.TraceId, span.ParentSpanId))
}

func TestCallsGoOnThroughASplit(t *testing.T) {
	bothWays(t, gatetest.Options{}, func(t *testing.T, p pair) {
		hashKeys := make([]string, 20)
		for i := range hashKeys {
			hashKeys[i] = strconv.Itoa(i)
		}
		p.leader.Split()
		var waits []func() *gate.Call
		for _, k := range hashKeys {
			waits = append(waits, p.start(writeCall("root", load.Incr, &kv.Add{Key: stored(k), Delta: 1})))
		}
		p.leader.OpenChild()
		for _, wait := range waits {
			c := wait()
			require.NoError(t, c.Err)
			require.EqualValues(t, 1, c.Outcome.Sum)
		}
		found, _ := p.scan(t, "bob", kv.Range{})
		require.ElementsMatch(t, hashKeys, found)
	})
}

// replies is a Receiver that passes replies on.
type replies chan []byte

func (r replies) Receive(reply []byte, _ error) { r <- slices.Clone(reply) }
func (r replies) Abandon() bool                 { return false }

// FuzzServe sends any bytes to a leader, which must answer once and stay alive.
func FuzzServe(f *testing.F) {
	leader := gatetest.Start(f, gatetest.Options{Shards: 2})
	p := through(f, leader.Gate, func(request []byte) { f.Add(request) })
	for _, c := range []*gate.Call{
		writeCall("root", load.MultiRemove, &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}}),
		putCall("ada", "a", "v"), getCall("bob", "a"),
		writeCall("root", load.Txn, &kv.Txn{HashKey: []byte("a"), Then: []kv.Mutation{{Kind: kv.KindGet}}}),
		queryCall("bob", &kv.Lookup{Keys: [][]byte{stored("a")}, KeyFrom: 2}),
		queryCall("bob", &kv.Range{Span: kv.Span{Upper: key.StoredEnd}, KeyFrom: 100, Unhashed: &kv.SortKeys{}}),
		queryCall("bob", &kv.Range{Span: kv.SpanOf([]byte("a"), nil), KeyFrom: 100}),
	} {
		c.Trace = new([24]byte)
		p.must(f, c)
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		answer := make(replies, 1)
		leader.Gate.Serve(&direct{receiver: answer, request: request})
		require.NotEmpty(t, <-answer)
	})
}

// BenchmarkCall measures gets and their allocations on both servers, with 64 in flight.
func BenchmarkCall(b *testing.B) {
	forwarded := twoNodes(b, gatetest.Options{})
	for name, p := range map[string]pair{"local": {origin: forwarded.leader}, "forwarded": forwarded} {
		b.Run(name, func(b *testing.B) {
			p.must(b, putCall("root", "a", "value"))
			var done sync.WaitGroup
			calls := make([]*gate.Call, 64)
			for i := range calls {
				calls[i] = getCall("root", "a")
				calls[i].Done = func(*gate.Call) { done.Done() }
			}
			b.ReportAllocs()
			b.ResetTimer()
			for n := 0; n < b.N; n += len(calls) {
				done.Add(len(calls))
				p.origin.Gate.Start(calls...)
				done.Wait()
			}
			require.Equal(b, "value", string(calls[0].Record.Value))
		})
	}
}

func TestFailureIsCountedOnce(t *testing.T) {
	bothWays(t, gatetest.Options{}, func(t *testing.T, p pair) {
		p.must(t, getCall("bob", "a"))
		require.Zero(t, p.leader.Gate.Failures())
		require.ErrorIs(t, p.do(putCall("bob", "a", "v")).Err, kv.ErrForbidden)
		require.EqualValues(t, 1, p.leader.Gate.Failures())
		require.True(t, p.origin == p.leader || p.origin.Gate.Failures() == 0)
	})
}
