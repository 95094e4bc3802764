package route_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/peer"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func node(t *testing.T, o gatetest.Options) *gatetest.Node {
	t.Parallel()
	o.Rules = gatetest.Users
	return gatetest.Start(t, o)
}

func stored(hashKey string) []byte { return key.AppendStored(nil, []byte(hashKey), nil) }

// metas are real connections to other servers, with meta servers that the test plays.
type metas struct {
	*peer.Peers
	mu     sync.Mutex
	tables []*route.Description
	leader string
	down   bool
}

func newMetas(t testing.TB, tables ...*route.Description) *metas {
	pool := rpc.NewPool(rpc.PoolOptions{})
	t.Cleanup(pool.Close)
	return &metas{Peers: peer.New(pool, nil), tables: tables}
}

var errMetasDown = errors.New("no meta server answers")

func (m *metas) Tables() ([]*route.Description, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down {
		return nil, errMetasDown
	}
	return m.tables, nil
}

func (m *metas) Routes(string) (route.Routes, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return route.Routes{RouteID: gatetest.Table, Leaders: []string{m.leader}}, nil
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
	peer.Register(mux, p.leader.Router)
	p.address = p.leader.Listen(p.leader.Port(mux), gatetest.Server)
	p.metas = newMetas(t, p.leader.Inventory.Replicated(gatetest.Table))
	o.Follows, o.Peers, o.Engines = true, p.metas, nil
	p.origin = gatetest.Start(t, o)
	p.origin.Drain()
	p.origin.SetLeader(p.address)
	return p
}

// bothWays runs a test on a leader, and through another server.
func bothWays(t *testing.T, o gatetest.Options, test func(*testing.T, pair)) {
	t.Parallel()
	o.Rules = gatetest.Users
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

// scan reads the whole table in pages, and returns the hash keys and the keys at which the pages have ended.
func (p pair) scan(t *testing.T, user string, q kv.Range) (hashKeys []string, cursors [][]byte) {
	q.Upper = key.StoredEnd
	for c := gatetest.QueryCall(user, &q); ; q.Lower = slices.Clone(c.Next) {
		for _, row := range p.origin.Must(t, c).Rows {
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
		written := p.origin.Must(t, gatetest.WriteCall("root", load.Put, &kv.Put{Key: stored("a"), Value: []byte("40"), Expire: 1 << 31}))
		got := p.origin.Must(t, gatetest.GetCall("bob", "a"))
		require.Equal(t, kv.Record{Value: []byte("40"), Expire: 1 << 31, Version: written.Outcome.Version, WriteTimeMS: got.Record.WriteTimeMS}, got.Record)
		require.InDelta(t, time.Now().Unix()-key.EpochUnix, got.NowSec, 600)
		require.Equal(t, kv.NotFound, p.origin.Must(t, gatetest.GetCall("bob", "none")).Status)
		require.EqualValues(t, -2, p.origin.Must(t, gatetest.WriteCall("root", load.Incr, &kv.Add{Key: stored("a"), Delta: -42})).Outcome.Sum)

		txn := p.origin.Must(t, gatetest.WriteCall("root", load.Txn, &kv.Txn{HashKey: []byte("a"), Then: []kv.Mutation{
			{Kind: kv.KindGet}, {Kind: kv.KindPut, SortKey: []byte("x"), Value: []byte("1")}, {Kind: kv.KindPut, SortKey: []byte("y"), Value: []byte("2")},
		}}))
		require.Equal(t, "-2", string(txn.Outcome.Got[0].Value))

		span := kv.SpanOf([]byte("a"), nil)
		lookup := p.origin.Must(t, gatetest.QueryCall("bob", &kv.Lookup{Prefix: span.Lower, Keys: [][]byte{[]byte("y"), []byte("z")}}))
		require.Equal(t, []string{"y", "2"}, []string{string(lookup.Rows[0].Key), string(lookup.Rows[0].Value)})
		require.Len(t, lookup.Rows, 1)

		last := p.origin.Must(t, gatetest.QueryCall("bob", &kv.Range{Span: span, Reverse: true, KeyFrom: len(span.Lower), Want: kv.Want{MaxRows: 1}}))
		require.Equal(t, kv.Incomplete, last.Status)
		require.Equal(t, "y", string(last.Rows[0].Key))

		counted := gatetest.QueryCall("bob", &kv.Range{Span: span})
		counted.CountOnly = true
		require.Equal(t, 3, p.origin.Must(t, counted).Count)
		require.Empty(t, counted.Rows)

		large := string(make([]byte, 900<<10))
		p.origin.Must(t, gatetest.PutCall("root", "large", large))
		require.Equal(t, large, string(p.origin.Must(t, gatetest.GetCall("bob", "large")).Record.Value))
		poor := gatetest.GetCall("bob", "large")
		poor.Afford = func(int) bool { return false }
		require.ErrorIs(t, p.origin.Do(poor).Err, kv.ErrBusy)
	})
}

func TestCallsScanAndWipeAWholeTable(t *testing.T) {
	bothWays(t, gatetest.Options{Shards: 4}, func(t *testing.T, p pair) {
		var all, adas []string
		for i := range 20 {
			all, adas = append(all, fmt.Sprint("a", i), fmt.Sprint("secret", i)), append(adas, fmt.Sprint("a", i))
		}
		for _, k := range all {
			p.origin.Must(t, gatetest.PutCall("root", k, "v"))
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
		require.ErrorIs(t, p.origin.Do(gatetest.WriteCall("ada", load.MultiRemove, wipe)).Err, kv.ErrForbidden)
		p.origin.Must(t, gatetest.WriteCall("root", load.MultiRemove, wipe))
		found, _ = p.scan(t, "bob", kv.Range{})
		require.Empty(t, found)
	})
}

func TestCallsRejectWhatTheyCannotCarry(t *testing.T) {
	p := pair{origin: node(t, gatetest.Options{})}
	whole := kv.Span{Upper: key.StoredEnd}
	for name, c := range map[string]*route.Call{
		"no key":            gatetest.NewCall("root", load.Get),
		"no write":          gatetest.NewCall("root", load.Put),
		"no query":          gatetest.NewCall("root", load.Scan),
		"an invalid write":  gatetest.WriteCall("root", load.Put, &kv.Put{}),
		"another model":     gatetest.WriteCall("root", load.Put, &kv.Drop{Slots: key.AllSlots, BeforeMS: 1}),
		"two hash keys":     gatetest.QueryCall("root", &kv.Lookup{Keys: [][]byte{stored("a"), stored("b")}}),
		"a reverse scan":    gatetest.QueryCall("root", &kv.Range{Span: whole, Reverse: true}),
		"a function":        gatetest.QueryCall("root", &kv.Range{Span: whole, Where: func([]byte, *kv.Record) bool { return true }}),
		"a cursor":          gatetest.QueryCall("root", kv.Resume(1)),
		"too short a key":   gatetest.QueryCall("root", &kv.Lookup{Keys: [][]byte{stored("a")}, KeyFrom: 100}),
		"an unknown op":     gatetest.NewCall("root", load.Ops),
		"a wipe of no rule": gatetest.WriteCall("root", load.MultiRemove, &kv.Wipe{}),
	} {
		require.ErrorIs(t, p.origin.Do(c).Err, kv.ErrInvalid, name)
	}
}

func TestCallsAreCheckedAndAuditedOnce(t *testing.T) {
	bothWays(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "all"}}, func(t *testing.T, p pair) {
		for _, tc := range []struct {
			call *route.Call
			want error
			line string
		}{
			{gatetest.PutCall("ada", "a", "v"), nil, "ada put a: done"},
			{gatetest.GetCall("bob", "a"), nil, "bob get a: done"},
			{gatetest.PutCall("ada", "b", "v"), kv.ErrForbidden, "ada put b: not allowed"},
			{gatetest.PutCall("bob", "a", "v"), kv.ErrForbidden, "bob put a: not allowed"},
			{gatetest.GetCall("eve", "a"), kv.ErrForbidden, "eve get a: not allowed"},
			{gatetest.PutCall("fay", "a", string(make([]byte, 1000))), nil, "fay put a: done"},
			{gatetest.PutCall("fay", "a", "v"), auth.ErrQuota, "fay put a: busy"},
		} {
			require.ErrorIs(t, p.origin.Do(tc.call).Err, tc.want, tc.line)
			if e := p.leader.Log.LastEntry(); e != nil {
				require.Equal(t, "client:1", e.Data["remote"])
			}
			require.Equal(t, []string{tc.line}, append(p.origin.AuditLines(), p.leader.AuditLines()...))
		}
		require.EqualValues(t, 2, p.leader.Host.Route(gatetest.Table).At(0).Load.Totals().Requests[load.Put])
		for _, denial := range []string{"timeout*write", "reconfig*all"} {
			p.leader.Set(setting.DenyClients, denial)
			err := p.origin.Do(gatetest.PutCall("root", "a", "v")).Err
			require.ErrorIs(t, err, kv.ErrDenied)
			require.ErrorContains(t, err, setting.DenyClients)
		}
	})
}

func TestCallHeldPastItsDeadlineIsNotApplied(t *testing.T) {
	skip.IfShort(t)
	bothWays(t, gatetest.Options{Envs: map[string]string{"replica.write_throttling_by_size": "1*delay*400,100M*reject*0"}}, func(t *testing.T, p pair) {
		p.origin.Must(t, gatetest.PutCall("root", "first", string(make([]byte, 1000))))
		late := gatetest.PutCall("root", "late", "v")
		late.Deadline = time.Now().Add(50 * time.Millisecond)
		require.Error(t, p.origin.Do(late).Err)
		p.origin.Must(t, gatetest.PutCall("root", "last", "v")) // held as long, so it ends later
		require.Equal(t, kv.NotFound, p.origin.Must(t, gatetest.GetCall("bob", "late")).Status)
	})
}

// shed reports whether the leader has refused a call because its queue was slow, as it must after the machine has
// stalled for a second. A full connection has the same class of error, and only the text tells them apart.
func shed(c *route.Call) bool {
	return c.Err != nil && strings.Contains(c.Err.Error(), overload.ErrOverloaded.Error())
}

func TestPipelinedCalls(t *testing.T) {
	skip.IfShort(t)
	bothWays(t, gatetest.Options{Shards: 2}, func(t *testing.T, p pair) {
		var done sync.WaitGroup
		calls := make([]*route.Call, 3000) // more than one connection takes at a time
		run := func() {
			left := slices.Clone(calls)
			p.origin.Await("the leader admits all calls", func() bool {
				done.Add(len(left))
				p.origin.Router.Start(left...)
				done.Wait()
				left = slices.DeleteFunc(left, func(c *route.Call) bool { return !shed(c) })
				return len(left) == 0
			})
		}
		for i := range calls {
			calls[i] = gatetest.PutCall("root", strconv.Itoa(i), strconv.Itoa(i))
			calls[i].Done, calls[i].Deadline = func(*route.Call) { done.Done() }, time.Now().Add(gatetest.Patience)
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
	table := func(id int32, name, ttl string) *route.Description {
		return &route.Description{ID: id, Name: name, Envs: map[string]string{"default_ttl": ttl}}
	}
	ttl := func(value string) route.TableRef { return route.WithSetting("default_ttl", value) }
	m := newMetas(t, table(2, "other", "7"), table(3, "twin", "8"), table(4, "twin2", "8"))
	n := gatetest.Start(t, gatetest.Options{Rules: gatetest.Users, Peers: m, Envs: map[string]string{"default_ttl": "5"}})
	find := func(user string, ref route.TableRef) (int32, error) {
		found, err := n.Router.FindTable(t.Context(), gatetest.User(user), ref)
		if err != nil {
			return 0, err
		}
		return found.ID, nil
	}
	check := func(user string, ref route.TableRef, wantID int32, wantErr error) {
		t.Helper()
		id, err := find(user, ref)
		require.ErrorIs(t, err, wantErr)
		require.Equal(t, wantID, id)
	}
	m.change(func() { m.down = true })
	check("root", route.Named("t"), 1, nil)
	check("root", ttl("5"), 1, nil)
	check("root", route.Named("other"), 0, kv.ErrBusy)

	m.change(func() { m.down = false })
	check("eve", route.Named("other"), 2, nil)
	check("eve", ttl("7"), 2, nil)
	check("root", ttl("8"), 0, kv.ErrInvalid)
	check("root", route.Named("none"), 0, route.ErrNoTable)
	check("root", route.Named(""), 0, route.ErrNoTable)
	check("root", route.WithSetting("unset", ""), 0, route.ErrNoTable)
	check("bob", route.Named("other"), 0, kv.ErrForbidden)
	check("bob", route.Named("none"), 0, kv.ErrForbidden)
	check("bob", ttl("7"), 0, route.ErrNoTable)
	check("stranger", ttl("5"), 0, kv.ErrForbidden)

	m.change(func() { m.tables = append(m.tables, table(5, "new", "9")) })
	check("root", route.Named("new"), 5, nil)

	m.change(func() { m.down = true })
	check("root", route.Named("none"), 0, kv.ErrBusy)
	check("root", ttl("7"), 2, nil)
}

func TestCallFollowsItsTableRef(t *testing.T) {
	t.Parallel()
	p := twoNodes(t, gatetest.Options{Envs: map[string]string{"default_ttl": "500"}})
	bySetting := gatetest.PutCall("root", "a", "v")
	bySetting.Table = route.WithSetting("default_ttl", "500")
	p.origin.Must(t, bySetting)

	p.metas.change(func() { p.metas.down = true })
	p.origin.Must(t, bySetting)

	p.leader.Change(func(c *arion.TableConfig) { c.Name, c.Envs["default_ttl"] = "renamed", "600" })
	p.metas.change(func() {
		p.metas.down, p.metas.tables = false, []*route.Description{p.leader.Inventory.Replicated(gatetest.Table)}
	})
	require.ErrorIs(t, p.origin.Do(bySetting).Err, route.ErrNoTable, "the leader rejects what the origin has cached")
	require.ErrorIs(t, p.origin.Do(gatetest.PutCall("root", "a", "v")).Err, route.ErrNoTable)
}

// serveWith has another server answer forwarded calls with handle, and returns its address and their number.
func (p pair) serveWith(handle rpc.Handler) (address string, calls *atomic.Int32) {
	mux, calls := rpc.NewMux(), new(atomic.Int32)
	if handle != nil {
		mux.Handle(frame.RPCArionForward, func(r *rpc.Request) { calls.Add(1); handle(r) })
	}
	return p.leader.Listen(p.leader.Port(mux), gatetest.Server), calls
}

func TestCallWaitsThroughAnElection(t *testing.T) {
	t.Parallel()
	p := twoNodes(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "all"}})
	incr := func() *route.Call { return gatetest.WriteCall("root", load.Incr, &kv.Add{Key: stored("n"), Delta: 1}) }
	deposed, calls := p.serveWith(func(r *rpc.Request) { r.Fail(code.InvalidState) })
	p.origin.SetLeader(deposed)
	wait := p.origin.Begin(incr())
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
	require.Error(t, p.origin.Do(c).Err)
	require.Len(t, p.origin.AuditLines(), 1)
}

func TestOnlyServersMayForward(t *testing.T) {
	t.Parallel()
	p := twoNodes(t, gatetest.Options{Rules: gatetest.Users})
	mux := rpc.NewMux()
	peer.Register(mux, p.leader.Router)
	p.origin.SetLeader(p.leader.Listen(p.leader.Port(mux), "ada"))
	require.ErrorIs(t, p.origin.Do(gatetest.PutCall("root", "a", "v")).Err, kv.ErrForbidden)
}

// direct is a Link to a router in this process, and the Forwarded that it makes.
type direct struct {
	*metas
	to       *route.Router
	receiver route.Receiver
	request  []byte
	sent     func(request []byte)
}

func (d direct) NewLink(r route.Receiver) route.Link { d.receiver = r; return &d }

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

// through returns a server that forwards to a router in this process, and shows each request to sent first.
func through(t testing.TB, to *route.Router, sent func(request []byte)) pair {
	p := pair{origin: gatetest.Start(t, gatetest.Options{Follows: true, Peers: direct{metas: newMetas(t), to: to, sent: sent}})}
	p.origin.SetLeader("leader")
	return p
}

func TestWipeThatFailsHalfWaySaysSo(t *testing.T) {
	t.Parallel()
	leader, requests := gatetest.Start(t, gatetest.Options{Shards: 2}), 0
	p := through(t, leader.Router, func([]byte) {
		if requests++; requests == 2 {
			leader.Set(setting.DenyClients, "timeout*write")
		}
	})
	err := p.origin.Do(gatetest.WriteCall("root", load.MultiRemove, &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}})).Err
	require.Equal(t, kv.ErrTimeout, kv.Class(err))
	require.ErrorContains(t, err, "the slots below 8000")
}

func TestCallsGoOnThroughASplit(t *testing.T) {
	bothWays(t, gatetest.Options{}, func(t *testing.T, p pair) {
		hashKeys := make([]string, 20)
		for i := range hashKeys {
			hashKeys[i] = strconv.Itoa(i)
		}
		p.leader.Split()
		var waits []func() *route.Call
		for _, k := range hashKeys {
			waits = append(waits, p.origin.Begin(gatetest.WriteCall("root", load.Incr, &kv.Add{Key: stored(k), Delta: 1})))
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
	p := through(f, leader.Router, func(request []byte) { f.Add(request) })
	for _, c := range []*route.Call{
		gatetest.WriteCall("root", load.MultiRemove, &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}}),
		gatetest.PutCall("ada", "a", "v"), gatetest.GetCall("bob", "a"),
		gatetest.WriteCall("root", load.Txn, &kv.Txn{HashKey: []byte("a"), Then: []kv.Mutation{{Kind: kv.KindGet}}}),
		gatetest.QueryCall("bob", &kv.Lookup{Keys: [][]byte{stored("a")}, KeyFrom: 2}),
		gatetest.QueryCall("bob", &kv.Range{Span: kv.Span{Upper: key.StoredEnd}, KeyFrom: 100, Unhashed: &kv.SortKeys{}}),
		gatetest.QueryCall("bob", &kv.Range{Span: kv.SpanOf([]byte("a"), nil), KeyFrom: 100}),
	} {
		c.Trace = new([24]byte)
		p.origin.Must(f, c)
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		answer := make(replies, 1)
		leader.Router.Serve(&direct{receiver: answer, request: request})
		require.NotEmpty(t, <-answer)
	})
}

// BenchmarkCall measures gets and their allocations on both servers, with 64 in flight.
func BenchmarkCall(b *testing.B) {
	forwarded := twoNodes(b, gatetest.Options{})
	for name, p := range map[string]pair{"local": {origin: forwarded.leader}, "forwarded": forwarded} {
		b.Run(name, func(b *testing.B) {
			p.origin.Must(b, gatetest.PutCall("root", "a", "value"))
			var done sync.WaitGroup
			calls := make([]*route.Call, 64)
			for i := range calls {
				calls[i] = gatetest.GetCall("root", "a")
				calls[i].Done = func(*route.Call) { done.Done() }
			}
			b.ReportAllocs()
			b.ResetTimer()
			for n := 0; n < b.N; n += len(calls) {
				done.Add(len(calls))
				p.origin.Router.Start(calls...)
				done.Wait()
			}
			require.Equal(b, "value", string(calls[0].Record.Value))
		})
	}
}

func TestFailureIsCountedOnce(t *testing.T) {
	bothWays(t, gatetest.Options{}, func(t *testing.T, p pair) {
		p.origin.Must(t, gatetest.GetCall("bob", "a"))
		require.Zero(t, p.leader.Gate.Failures())
		require.ErrorIs(t, p.origin.Do(gatetest.PutCall("bob", "a", "v")).Err, kv.ErrForbidden)
		require.EqualValues(t, 1, p.leader.Gate.Failures())
		require.True(t, p.origin == p.leader || p.origin.Gate.Failures() == 0)
	})
}

func TestServersAskEachOther(t *testing.T) {
	t.Parallel()
	p := twoNodes(t, gatetest.Options{Rules: gatetest.Users})
	p.leader.Router.Answer("upper", bytes.ToUpper)
	answer, err := p.origin.Router.Ask(t.Context(), p.address, "upper", []byte("text"))
	require.NoError(t, err)
	require.Equal(t, "TEXT", string(answer))
	_, err = p.origin.Router.Ask(t.Context(), p.address, "lower", nil)
	require.ErrorIs(t, err, kv.ErrInvalid)
	_, err = p.origin.Router.Ask(t.Context(), p.leader.Listen(p.leader.Port(p.leader.Mux()), "ada"), "upper", nil)
	require.ErrorIs(t, err, kv.ErrForbidden, "a client may not ask")
}

func TestMovedKnowsTheTableByEachOfItsIDs(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2})
	n.Change(func(c *arion.TableConfig) {
		c.PartitionCount, c.Routes = 4, append(c.Routes, &arion.TableRoute{ID: 9, PartitionCount: 4})
	})
	before := time.Now()
	n.Drain()
	r := gate.Request{Table: 9, Partition: 3, Who: gatetest.User("bob")}
	m, ok := n.Router.Moved(r, kv.ErrUnknown)
	require.True(t, ok)
	require.WithinRange(t, m.At, before, time.Now())
	require.EqualValues(t, gatetest.Table, m.Request.Table, "as gossip names it")
	require.EqualValues(t, 0xc000, m.Request.Slots.From)
	_, ok = n.Router.Moved(r, kv.ErrTimeout)
	require.False(t, ok, "a write may have been done here")
	r.Table = gatetest.Table
	_, ok = n.Router.Moved(r, kv.ErrUnknown)
	require.False(t, ok, "there were two partitions under this id")
}
