package gate_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func node(t *testing.T, o gatetest.Options) *gatetest.Node {
	t.Parallel()
	o.Rules = gatetest.Users
	return gatetest.Start(t, o)
}

// probe is a request and the front that brings it.
type probe struct {
	gate.Request
	write            kv.Write
	key              []byte
	query            kv.Query // nil: all of the partition
	overdrawn, broke bool

	pass    gate.Pass
	answers int
	err     error
	outcome kv.Status
	value   string
	version uint64
	queued  bool
	ended   chan struct{}
}

func (p *probe) Write() (kv.Write, error) { return p.write, nil }
func (p *probe) Key() ([]byte, error)     { return p.key, nil }
func (p *probe) Written(out kv.Outcome) {
	p.answers, p.outcome, p.version = p.answers+1, out.Status, out.Version
}
func (p *probe) Rows(r kv.Rows) {
	p.answers, p.outcome, p.value = p.answers+1, r.Status, fmt.Sprint(r.Count)
}
func (p *probe) Refuse(err error)  { p.answers, p.err = p.answers+1, err }
func (p *probe) End()              { close(p.ended) }
func (p *probe) Peer() string      { return "peer" }
func (p *probe) Overdrawn() bool   { return p.overdrawn }
func (p *probe) Afford(int) bool   { return !p.broke }
func (p *probe) Queue(task func()) { p.queued = true; go task() }

func (p *probe) Found(s kv.Status, r *kv.Record, _ uint32) {
	p.answers, p.outcome, p.value = p.answers+1, s, string(r.Value)
}

func (p *probe) Query(slots key.Slots) (kv.Query, error) {
	if p.query != nil {
		return p.query, nil
	}
	q := new(kv.Range)
	q.Lower, q.Upper = slots.Bounds()
	return q, nil
}

func stored(hashKey string) []byte { return key.AppendStored(nil, []byte(hashKey), nil) }

func get(user, hashKey string) *probe {
	return &probe{key: stored(hashKey), ended: make(chan struct{}), Request: gate.Request{
		Op: load.Get, Table: gatetest.Table, Slots: key.AllSlots, Keyed: true, Hash: key.Hash([]byte(hashKey), nil), Who: gatetest.User(user),
	}}
}

func put(user, hashKey, value string) *probe {
	return get(user, hashKey).but(func(p *probe) {
		p.Op, p.Bytes, p.write = load.Put, len(value), &kv.Put{Key: p.key, Value: []byte(value)}
	})
}

func count(user string) *probe { return get(user, "").but(func(p *probe) { p.Op = load.Scan }) }

func (p *probe) but(change func(*probe)) *probe {
	change(p)
	return p
}

func (p *probe) at(t *testing.T, n *gatetest.Node) *probe {
	p.pass.Bind(n.Gate, p)
	p.pass.Enter(p.Request, time.Now())
	return p.wait(t)
}

func (p *probe) wait(t *testing.T) *probe {
	<-p.ended
	require.Equal(t, 1, p.answers)
	return p
}

func TestRefusalsComeInOrder(t *testing.T) {
	n := node(t, gatetest.Options{DiskFull: true, Follows: true, Envs: map[string]string{setting.DenyClients: "timeout*write"}})
	r := gate.Request{Op: load.Incr, Table: gatetest.Table, Model: setting.ModelBins, Bytes: 2 << 20}
	for i, step := range []struct {
		mend func()
		want error
	}{
		{func() {}, kv.ErrForbidden},
		{func() { r.Who = gatetest.User("eve") }, kv.ErrUnknown},
		{func() { r.Who = gatetest.User("dan") }, kv.ErrForbidden}, // an increment tells what is stored
		{func() { r.Op = load.Put }, kv.ErrInvalid},
		{func() { r.Model = setting.ModelRecords }, kv.ErrDenied},
		{func() { n.Set(setting.DenyClients, "timeout*read") }, kv.ErrTooLarge},
		{func() { n.Set(setting.MaxValueSize, fmt.Sprint(r.Bytes)) }, kv.ErrNoSpace},
	} {
		step.mend()
		require.ErrorIs(t, put("", "a", "v").but(func(p *probe) { p.Request = r }).at(t, n).err, step.want, "step %d", i)
	}
}

func TestWhatIsNotHere(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true})
	require.ErrorIs(t, get("bob", "a").at(t, n).err, kv.ErrNotLeader)
	stale := func(p *probe) { p.Stale = true }
	require.NoError(t, get("bob", "a").but(stale).at(t, n).err)
	require.ErrorIs(t, put("root", "a", "v").but(stale).at(t, n).err, kv.ErrNotLeader)
	for _, partition := range []int32{-1, 1} {
		require.ErrorIs(t, get("bob", "a").but(func(p *probe) { p.Slots, p.Partition = key.Slots{}, partition }).at(t, n).err, kv.ErrUnknown)
	}
	known := n.Rules.Swap(nil)
	require.ErrorIs(t, get("bob", "a").but(stale).at(t, n).err, kv.ErrUnknown, "no verdict before the rules are known")
	n.Rules.Store(known)
	n.Change(func(c *arion.TableConfig) { c.Dropped = true })
	require.ErrorIs(t, get("root", "a").but(stale).at(t, n).err, kv.ErrUnknown)
	require.Empty(t, n.Inventory.Held(setting.ModelRecords))
}

func TestHashThatLiesStoresNothing(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2})
	lie := func(p *probe) { p.Hash ^= 1 }
	require.ErrorIs(t, put("root", "a", "v").but(lie).at(t, n).err, kv.ErrForeign)
	require.ErrorIs(t, get("root", "a").but(lie).at(t, n).err, kv.ErrForeign)
	require.Equal(t, kv.NotFound, get("root", "a").at(t, n).outcome)
	require.ErrorIs(t, count("root").at(t, n).err, kv.ErrForeign, "never half of a range")
}

func TestBurstAnswersEachGetWithItsOwn(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2})
	model := map[string]string{}
	for _, size := range []int{1, 300 << 10, 1} { // large records leave their burst
		for i := range 8 {
			k := fmt.Sprint("a", i)
			model[k] = strings.Repeat(k, 1+i/6*size)
			require.NoError(t, put("ada", k, model[k]).at(t, n).err)
			get("ada", k+"x").at(t, n) // renews the lease
		}
		burst, all := gate.NewBurst(time.Now()), map[*probe]string{}
		for _, k := range strings.Fields("a0 a7 secret a1 a9 a1 a2 a6 a3 a8 a4 a5") {
			p := get("ada", k)
			p.pass.Bind(n.Gate, p)
			burst.Enter(&p.pass, p.Request)
			all[p] = k
		}
		burst.Answer()
		for p, k := range all {
			require.True(t, p.wait(t).value == model[k], k)
			require.Equal(t, k == "secret", p.err != nil, k)
		}
	}
}

func TestReadsNeedMemory(t *testing.T) {
	n := node(t, gatetest.Options{})
	overdrawn := func(p *probe) { p.overdrawn = true }
	require.NoError(t, put("root", "a", strings.Repeat("x", 1<<20)).but(overdrawn).at(t, n).err)
	require.ErrorIs(t, get("root", "a").but(overdrawn).at(t, n).err, kv.ErrBusy)
	n.Await("the shard to be known for large records", func() bool { return get("root", "a").at(t, n).queued })
	require.ErrorIs(t, get("root", "a").but(func(p *probe) { p.broke = true }).at(t, n).err, kv.ErrBusy)
	n.Gate.Close()
	require.ErrorIs(t, count("root").at(t, n).err, kv.ErrBusy)
}

// spree uses up fay's quota for hours.
var spree = strings.Repeat("x", 10_000)

func TestQuotaCountsOnlyWhatIsCarriedOut(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2})
	for range 2 {
		require.ErrorIs(t, put("fay", "a", spree).but(func(p *probe) { p.Hash ^= 1 }).at(t, n).err, kv.ErrForeign)
	}
	put("root", "a", spree).at(t, n)
	require.Equal(t, spree, get("fay", "a").at(t, n).value)
	require.ErrorIs(t, put("fay", "a", "v").at(t, n).err, auth.ErrQuota)
	require.NoError(t, get("fay", "a").but(func(p *probe) { p.Heartbeat = true }).at(t, n).err)
}

// sum adds the series of a metric that have a label with some value.
func sum(t *testing.T, n *gatetest.Node, name, label string) (total float64) {
	families, err := n.Registry.Gather()
	require.NoError(t, err)
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == "arion_replica_"+name && strings.Contains(m.String(), strconv.Quote(label)) {
				total += m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
			}
		}
	}
	return total
}

func TestAccounts(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2})
	for _, k := range strings.Split("abcdefgh", "") {
		put("root", k, "12345").at(t, n)
		put("bob", k, "refused").at(t, n)
	}
	slow := get("root", "a")
	slow.pass.Bind(n.Gate, slow)
	slow.pass.Enter(slow.Request, time.Now().Add(-time.Minute))
	slow.wait(t)
	for series, want := range map[[2]string]float64{
		{"requests_total", "put"}: 8, {"bytes_total", "put"}: 40, {"shard_bytes_total", "read"}: 5,
		{"shard_requests_total", "write"}: 8, {"request_duration_seconds", "write"}: 8,
	} {
		require.Equal(t, want, sum(t, n, series[0], series[1]), series)
	}
	kept, err := n.Gate.SlowLog().Run(nil)
	require.NoError(t, err)
	require.Contains(t, kept, `"get"`)
	n.Drain()
	n.Await("the series to end with their table", func() bool { return sum(t, n, "requests_total", "put") == 0 })
}

// upper is a hash key that a split moves.
func upper() (k string) {
	for i := 0; key.SlotOf(key.Hash([]byte(k), nil)) < gatetest.SplitSlot; i++ {
		k = fmt.Sprint(i)
	}
	return k
}

func TestWritesKeepTheirOrderThroughASplit(t *testing.T) {
	n := node(t, gatetest.Options{})
	begin, last := time.Now(), "before"
	put("root", upper(), last).at(t, n)
	n.Split()
	var all []*probe
	for i := range 50 {
		if i == 25 {
			put("root", "", "v").at(t, n) // of the half that stays: the parent has refused those before it
			n.OpenChild()
			n.Await("the child", func() bool { _, open := n.Host.Lookup(gatetest.Table, 1); return open })
		}
		p := put("root", upper(), fmt.Sprint(i))
		p.pass.Bind(n.Gate, p)
		p.pass.Enter(p.Request, time.Now())
		all = append(all, p)
	}
	var version uint64
	for i, p := range all {
		if p.wait(t); time.Since(begin) >= shard.HandoverTime { // nothing is promised beyond it
			require.True(t, p.err == nil || gate.Elsewhere(p.err), p.err)
			return
		}
		require.NoError(t, p.err)
		require.GreaterOrEqual(t, p.version, version, "write %d", i)
		version, last = p.version, fmt.Sprint(i)
	}
	require.Equal(t, last, get("root", upper()).at(t, n).value)
}

func TestParentNeverAnswersForAChildThatDoesNotCome(t *testing.T) {
	skip.IfShort(t)
	n := node(t, gatetest.Options{})
	put("root", upper(), "v").at(t, n)
	n.Split()
	for _, p := range []*probe{get("root", upper()), put("root", upper(), "w"), count("root")} {
		require.ErrorIs(t, p.at(t, n).err, kv.ErrForeign)
	}
}

func TestEachDenialHitsOnlyItsKind(t *testing.T) {
	n := node(t, gatetest.Options{})
	for action, want := range map[string]error{"timeout": kv.ErrDenied, "reconfig": kv.ErrNotLeader, "standby": gate.ErrStandby} {
		for kind, hit := range map[string][2]error{"read": {want, nil}, "write": {nil, want}, "all": {want, want}} {
			n.Set(setting.DenyClients, action+"*"+kind)
			require.Equal(t, hit[0], get("root", "a").but(func(p *probe) { p.Stale = true }).at(t, n).err, "%s*%s", action, kind)
			require.Equal(t, hit[0], count("root").at(t, n).err, "%s*%s", action, kind)
			require.Equal(t, hit[1], put("root", "a", "v").at(t, n).err, "%s*%s", action, kind)
		}
	}
}

func TestSizeLimitLeavesRoomForKeys(t *testing.T) {
	const limit = 1<<20 + 128<<10
	n := node(t, gatetest.Options{})
	sized := func(bytes int) func(*probe) { return func(p *probe) { p.Bytes = bytes } }
	require.NoError(t, put("root", "a", "fits").but(sized(limit)).at(t, n).err)
	require.ErrorIs(t, put("root", "a", "does not").but(sized(limit+1)).at(t, n).err, kv.ErrTooLarge)
	require.Equal(t, "fits", get("root", "a").but(sized(limit+1)).at(t, n).value, "reads have no such limit")
}

func TestInvalidWriteNeverReachesTheShard(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true}) // whose shard would refuse it
	p := put("root", "a", "v").but(func(p *probe) { p.write = &kv.Mutate{HashKey: []byte("a")} }).at(t, n)
	require.NoError(t, p.err)
	require.Equal(t, kv.Invalid, p.outcome)
}

// Fronts pool their passes among all connections.
func TestPassKeepsNothingOfItsLastRequest(t *testing.T) {
	n := node(t, gatetest.Options{})
	reused := new(probe)
	reused.pass.Bind(n.Gate, reused)
	for i, step := range []struct {
		*probe
		want    string
		refused bool
	}{
		{put("root", "secret", "s"), "", false},
		{put("ada", "apple", "a"), "", false},
		{get("ada", "secret"), "", true},
		{get("bob", "secret"), "s", false},
		{get("ada", "absent"), "", false},
		{count("ada"), "1", false},
		{count("bob"), "2", false},
		{count("bob").but(func(p *probe) { p.Slots.To = 1 }), "0", false},
	} {
		reused.write, reused.key, reused.ended = step.write, step.key, step.ended
		reused.answers, reused.err, reused.value = 0, nil, ""
		reused.pass.Enter(step.Request, time.Now())
		require.Equal(t, step.want, reused.wait(t).value, "step %d", i)
		require.Equal(t, step.refused, reused.err != nil, "step %d", i)
	}
}

// together sends gets as one burst, and returns them once all are answered.
func together(t *testing.T, n *gatetest.Node, gets ...*probe) []*probe {
	b := gate.NewBurst(time.Now())
	for _, p := range gets {
		p.pass.Bind(n.Gate, p)
		b.Enter(&p.pass, p.Request)
	}
	b.Answer()
	for _, p := range gets {
		p.wait(t)
	}
	return gets
}

func staleGet(hashKey string) *probe {
	return get("root", hashKey).but(func(p *probe) { p.Stale = true })
}

func TestStaleGetLendsNothingToItsBurst(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true})
	got := together(t, n, staleGet("a"), get("root", "a"), staleGet("b"))
	require.NoError(t, errors.Join(got[0].err, got[2].err))
	require.ErrorIs(t, got[1].err, kv.ErrNotLeader)
	require.EqualValues(t, 2, n.Host.Route(gatetest.Table).At(0).Load.Backup.Load())
}

func TestDiskErrorIsAStatusAndLeavesTheReplicaInService(t *testing.T) {
	faults := new(faulty.Plan)
	n := node(t, gatetest.Options{Faults: faults})
	put("root", "a", "v").at(t, n)
	for _, op := range []faulty.Op{faulty.Get, faulty.MultiGet, faulty.NewIter} {
		faults.Add(faulty.Fault{Op: op, Err: errors.New("input/output error")})
	}
	for i, p := range append(together(t, n, staleGet("a"), staleGet("b")), get("root", "a").at(t, n), count("root").at(t, n)) {
		require.NoError(t, p.err, i)
		require.Equal(t, kv.Unreadable, p.outcome, i)
	}
	require.True(t, slices.ContainsFunc(n.Log.AllEntries(), func(e *logrus.Entry) bool { return e.Level == logrus.ErrorLevel }))
	faults.Clear()
	require.Equal(t, "v", get("root", "a").at(t, n).value)
}

func TestCloseLetsARunningScanFinish(t *testing.T) {
	faults, release := new(faulty.Plan), make(chan struct{})
	n := node(t, gatetest.Options{Faults: faults})
	put("root", "a", "v").at(t, n)
	faults.Add(faulty.Fault{Op: faulty.NewIter, Hook: func() { <-release }})
	scan := count("root").but(func(p *probe) { p.Stale = true })
	scan.pass.Bind(n.Gate, scan)
	scan.pass.Enter(scan.Request, time.Now())
	assert.Equal(t, "v", get("root", "a").at(t, n).value, "the connection goes on meanwhile")
	go close(release)
	n.Gate.Close()
	require.Equal(t, "1", scan.value)
}

func TestNoWipeOfATableThatIsSentToPegasus(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true})
	for id, want := range map[int]error{0: kv.ErrNotLeader, 2: kv.ErrInvalid} {
		n.Set(setting.DuplicateTo, setting.DuplicationsText([]setting.Duplication{{ID: 1, Metas: []string{"127.0.0.1:1"}, Table: "t", PegasusID: id}}))
		wipe := put("root", "", "").but(func(p *probe) { p.write = &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}} })
		require.ErrorIs(t, wipe.at(t, n).err, want)
	}
}

// decoding is a front with a query of the test's choice, or one that cannot decode its request.
type decoding struct {
	*probe
	query   kv.Query
	failure error
}

func (d decoding) Write() (kv.Write, error)          { return d.write, d.failure }
func (d decoding) Key() ([]byte, error)              { return d.key, d.failure }
func (d decoding) Query(key.Slots) (kv.Query, error) { return d.query, d.failure }

func (d decoding) at(t *testing.T, n *gatetest.Node) *probe {
	d.pass.Bind(n.Gate, d)
	d.pass.Enter(d.Request, time.Now())
	return d.wait(t)
}

// A front may return half an operation together with its error. None of it is carried out.
func TestRequestThatCannotBeDecodedGetsTheErrorOfItsFront(t *testing.T) {
	n, garbled := node(t, gatetest.Options{}), errors.New("garbled")
	for _, p := range []*probe{put("root", "a", "v"), get("root", "a"), count("root")} {
		require.Equal(t, garbled, decoding{probe: p, failure: garbled}.at(t, n).err, p.Op)
	}
	require.Equal(t, kv.NotFound, get("root", "a").at(t, n).outcome)
}

// A scan silently skips what its caller may not see. To do so for a key that was asked for by name
// would say that the record does not exist.
func TestQueryThatNamesAForbiddenKeyIsRefusedWhole(t *testing.T) {
	n := node(t, gatetest.Options{})
	lookUp := func(keys ...[]byte) error {
		return decoding{probe: count("ada"), query: &kv.Lookup{Keys: keys}}.at(t, n).err
	}
	require.NoError(t, lookUp(stored("apple")))
	require.ErrorIs(t, lookUp(stored("apple"), stored("secret")), kv.ErrForbidden)
}

// A replica may leave the node between the admission of a get and its lookup. Each get is then sent
// elsewhere, and none is told that its record is missing.
func TestGetsWhoseReplicaClosesBeforeTheyAreRead(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true})
	replica, _ := n.Host.Partition(gatetest.Table, 0)
	single, double := gate.NewBurst(time.Now()), gate.NewBurst(time.Now())
	var gets []*probe
	for _, b := range []*gate.Burst{single, double, double} {
		p := get("root", "a").but(func(p *probe) { p.Stale = true }) // so that it needs no lease
		p.pass.Bind(n.Gate, p)
		b.Enter(&p.pass, p.Request)
		gets = append(gets, p)
	}
	require.NoError(t, replica.Close())
	single.Answer()
	double.Answer()
	for _, p := range gets {
		require.ErrorIs(t, p.wait(t).err, kv.ErrUnknown)
	}
}

func TestFollowerCountsOnlyTheKeysThatItServes(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true})
	require.ErrorIs(t, get("root", "refused").at(t, n).err, kv.ErrNotLeader)
	require.NoError(t, get("root", "served").but(func(p *probe) { p.Stale = true }).at(t, n).err)
	top := n.Host.Route(gatetest.Table).At(0).Load.Reads.Top(10, time.Now().Unix())
	require.Len(t, top, 1)
	require.Equal(t, "served", string(top[0].Key))
}
