package route_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

const bankShards = 4

// bank is a node whose tests name hash keys by their shards.
type bank struct {
	*gatetest.Node
	t    *testing.T
	user string
}

func newBank(t *testing.T, o gatetest.Options) bank {
	t.Parallel()
	if o.Shards == 0 {
		o.Shards = bankShards
	}
	return bank{Node: gatetest.Start(t, o), t: t}
}

// keyIn returns a hash key that begins with prefix and lies in a quarter of the slots.
func keyIn(quarter int, prefix string) string {
	for i := 0; ; i++ {
		if k := prefix + strconv.Itoa(i); int(slotOf(k))/(key.SlotCount/bankShards) == quarter {
			return k
		}
	}
}

func slotOf(hashKey string) uint16 { return key.SlotOf(key.Hash([]byte(hashKey), nil)) }

func doing(hashKey string, m ...kv.Mutation) kv.Part { return kv.Part{HashKey: []byte(hashKey), Do: m} }

func adding(hashKey string, delta int64) kv.Part {
	return doing(hashKey, kv.Mutation{Kind: kv.KindAdd, Delta: delta})
}

func getting(hashKey string) kv.Part { return doing(hashKey, kv.Mutation{Kind: kv.KindGet}) }

func given(p kv.Part, test kv.Test, operand string) kv.Part {
	p.If = append(p.If, kv.Condition{Test: test, Operand: []byte(operand)})
	return p
}

func (b bank) as(user string) bank {
	b.user = user
	return b
}

func (b bank) client() route.Client {
	return route.Client{Who: gatetest.User(b.user), Peer: "client:1", Table: route.Named(gatetest.TableName)}
}

func (b bank) context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), gatetest.Patience)
	b.t.Cleanup(cancel)
	return ctx
}

func (b bank) try(id string, parts ...kv.Part) (kv.Verdict, error) {
	return b.Router.Transact(b.context(), b.client(), &kv.Transaction{ID: id, Parts: parts})
}

func (b bank) run(id string, parts ...kv.Part) kv.Verdict {
	b.t.Helper()
	v, err := b.try(id, parts...)
	require.NoError(b.t, err)
	return v
}

func (b bank) get(hashKey string) string {
	c := b.Do(gatetest.GetCall(b.user, hashKey))
	assert.NoError(b.t, c.Err)
	return string(c.Record.Value)
}

func number(text []byte) int {
	n, _ := strconv.Atoi(string(text)) // absent counts as 0
	return n
}

// step sends one step, as a coordinator does that dies afterwards.
func (b bank) step(s *kv.KeyStep) kv.Status {
	s.Deadline, s.MaxResults, s.Places = math.MaxUint32, 1<<20, make([]uint16, len(s.Parts))
	c := gatetest.WriteCall("", load.Txn, s)
	c.Who = auth.Server
	return b.Must(b.t, c).Status
}

// forever is a HoldSec that outlasts a test.
const forever = math.MaxUint8

func (b bank) entries() (n uint64) {
	b.Host.Each(func(_, _ int32, r *host.Replica) { n += r.AppliedIndex() })
	return n
}

func (b bank) awaitUnlocked() {
	b.Await("the rolls", func() bool {
		locked := false
		b.Host.Each(func(_, _ int32, r *host.Replica) { locked = locked || r.HasLocks() })
		return !locked
	})
}

func TestATransactionIsDoneWholeOrNotAtAll(t *testing.T) {
	for name, quarters := range map[string][3]int{"one shard": {1, 1, 1}, "two": {3, 0, 3}, "three": {2, 3, 0}} {
		t.Run(name, func(t *testing.T) {
			b := newBank(t, gatetest.Options{})
			x, y, z := keyIn(quarters[0], "x"), keyIn(quarters[1], "y"), keyIn(quarters[2], "z")
			b.Must(t, gatetest.PutCall("", z, "text"))

			v := b.run("", adding(x, 10), adding(y, -10), getting(z))
			require.Equal(t, kv.OK, v.Status)
			for i, want := range []string{"10", "-10", "text"} {
				require.Equal(t, want, string(v.Results[i].Got[0].Value))
			}
			version := string(binary.BigEndian.AppendUint64(nil, v.Results[2].Got[0].Version))

			require.Equal(t, kv.Verdict{Status: kv.Unmet, Part: 1, Index: 1},
				withoutNumber(b.run("", adding(x, 1), given(given(adding(y, 1), kv.IfExists, ""), kv.IfIntGreater, "0"), getting(z))))
			require.Equal(t, kv.Verdict{Status: kv.Invalid, Part: 2, Fault: object.NotInteger}, withoutNumber(b.run("", adding(x, 1), adding(y, 1), adding(z, 1))))
			require.Equal(t, kv.Verdict{Status: kv.Invalid, Fault: object.Overflow}, withoutNumber(b.run("", adding(x, math.MaxInt64), adding(y, 1))))
			require.Equal(t, []string{"10", "-10"}, []string{b.get(x), b.get(y)})

			require.Equal(t, kv.OK, b.run("", adding(x, 1), given(doing(z), kv.IfVersion, version)).Status)
			b.Must(t, gatetest.WriteCall("", load.Remove, &kv.Remove{Key: stored(z)}))
			require.Equal(t, kv.Unmet, b.run("", adding(x, 1), given(doing(z), kv.IfVersion, version)).Status)
			b.Must(t, gatetest.PutCall("", z, "text"))
			require.Equal(t, kv.Unmet, b.run("", adding(x, 1), given(doing(z), kv.IfAbsent, "")).Status)
			require.Equal(t, "11", b.get(x))
		})
	}
}

func withoutNumber(v kv.Verdict) kv.Verdict {
	v.Number = 0
	return v
}

func TestKeysOfOneShardTakeOneEntry(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	var parts []kv.Part
	for i := range kv.MaxTransactionKeys {
		parts = append(parts, adding(keyIn(2, fmt.Sprint(i, "-")), 1))
	}
	before := b.entries()
	require.Equal(t, kv.OK, b.run(kv.NewTransactionID(parts), parts...).Status)
	require.Equal(t, before+1, b.entries())

	_, err := b.try("", append(parts, adding("one more", 1))...)
	require.ErrorIs(t, err, kv.ErrTooLarge)
	require.ErrorContains(t, err, "101 hash keys")
}

func TestAnIDHasOneOutcome(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	for home := range bankShards { // in the shard of either key, and elsewhere
		id := func(name string) string { return fmt.Sprintf("%04x.%s", home*key.SlotCount/bankShards, name) }
		x, y := keyIn(0, id("x")), keyIn(2, id("y"))
		parts := []kv.Part{adding(y, 5), given(adding(x, 7), kv.IfAbsent, "")}

		first := b.run(id("done"), parts...)
		require.False(t, first.Repeated)
		first.Repeated = true
		require.Equal(t, first, b.run(id("done"), parts...), "though its condition fails by now")
		asked, err := b.Router.TransactionOutcome(b.context(), b.client(), id("done"))
		require.NoError(t, err)
		require.Equal(t, first, asked)
		_, err = b.try(id("done"), adding(y, 6))
		require.ErrorIs(t, err, kv.ErrIDReused)

		require.Equal(t, kv.Unmet, b.run(id("unmet"), parts...).Status)
		b.Must(t, gatetest.WriteCall("", load.Remove, &kv.Remove{Key: stored(x)}))
		require.Equal(t, kv.Unmet, b.run(id("unmet"), parts...).Status, "though its condition holds by now")

		asked, err = b.Router.TransactionOutcome(b.context(), b.client(), id("asked first"))
		require.NoError(t, err)
		require.Equal(t, kv.Late, asked.Status)
		require.Equal(t, kv.Late, b.run(id("asked first"), parts...).Status)
		require.Equal(t, []string{"", "5"}, []string{b.get(x), b.get(y)})
	}
}

func TestReadsResolveLocksAndWritesWaitInOrder(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	x, y := keyIn(0, "x"), keyIn(3, "y")
	b.Must(t, gatetest.PutCall("", x, "1"))
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 7, Home: slotOf(y), HoldSec: forever, Parts: []kv.Part{adding(x, 10)}})
	require.Equal(t, "1", b.get(x), "it is not committed")

	var waits []func() *route.Call
	for range 20 {
		waits = append(waits, b.Begin(gatetest.WriteCall("", load.Incr, &kv.Add{Key: stored(x), Delta: 100})))
	}
	b.Must(t, gatetest.PutCall("", keyIn(0, "free"), "v"))
	require.Equal(t, "1", b.get(x), "the writes wait")

	b.step(&kv.KeyStep{Do: kv.KeyCommit, ID: 7, Home: slotOf(y), Parts: []kv.Part{adding(y, -10)}, Locked: [][]byte{[]byte(x)}})
	scan := b.Must(t, gatetest.QueryCall("", &kv.Range{Span: kv.ObjectSpan([]byte(x), nil)}))
	require.Equal(t, 11, number(scan.Rows[0].Value)%100, "a scan has the lock rolled forward")
	for i, wait := range waits {
		c := wait()
		require.NoError(t, c.Err)
		require.EqualValues(t, 111+100*i, c.Outcome.Sum)
	}
}

func TestNoLaterLockOvertakesAWaitingTransaction(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	x, y := keyIn(0, "x"), keyIn(0, "y")
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 1, HoldSec: forever, Parts: []kv.Part{adding(x, 1)}})
	ended := make(chan error, 1)
	go func() {
		_, err := b.try("", adding(x, 10), adding(y, 10))
		ended <- err
	}()
	b.Await("the free key to be kept for it", func() bool {
		s := &kv.KeyStep{
			Do: kv.KeyLock, ID: 2, Deadline: math.MaxUint32, NoWait: true,
			Parts: []kv.Part{doing(y)}, Places: []uint16{0},
		}
		err := b.Do(gatetest.WriteCall("", load.Txn, s)).Err
		b.step(&kv.KeyStep{Do: kv.KeyRollBack, ID: 2, Parts: s.Parts})
		return errors.Is(err, kv.ErrContended)
	})
	b.step(&kv.KeyStep{Do: kv.KeyRollForward, ID: 1, Parts: []kv.Part{doing(x)}})
	require.NoError(t, <-ended)
	require.Equal(t, []string{"11", "10"}, []string{b.get(x), b.get(y)})
}

func TestLeadersFinishWhatACoordinatorLeaves(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	lost, done, home := keyIn(0, "lost"), keyIn(1, "done"), slotOf(keyIn(3, "home"))
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 2, Home: home, HoldSec: forever, Parts: []kv.Part{adding(done, 10)}})
	require.Equal(t, kv.OK, b.step(&kv.KeyStep{Do: kv.KeyCommit, ID: 2, Home: home, Locked: [][]byte{[]byte(done)}}))
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 2, Home: home, Parts: []kv.Part{adding(done, 10)}}) // its time is up now
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 1, Home: home, Parts: []kv.Part{adding(lost, 10)}})

	b.run("", adding(lost, 1), adding(done, 1))
	require.Equal(t, []string{"1", "11"}, []string{b.get(lost), b.get(done)})
	require.Equal(t, kv.Late, b.step(&kv.KeyStep{Do: kv.KeyCommit, ID: 1, Home: home, Locked: [][]byte{[]byte(lost)}}))
}

// The transaction that has the lock may be held in another shard, so the hold cannot wait for it.
func TestABackupHoldsACommitThatWaitsForALock(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	x, y := keyIn(0, "x"), keyIn(3, "y")
	home := b.Host.Route(gatetest.Table).At(slotOf(y))
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 7, HoldSec: forever, Parts: []kv.Part{doing(y)}})
	before := home.AppliedIndex()
	commit := &kv.KeyStep{
		Do: kv.KeyCommit, ID: 8, Home: slotOf(y), Deadline: math.MaxUint32, MaxResults: 1000,
		Parts: []kv.Part{adding(y, 1)}, Places: []uint16{0}, Locked: [][]byte{[]byte(x)},
	}
	committed := b.Begin(gatetest.WriteCall("", load.Txn, commit))
	b.Await("the commit to be turned back", func() bool { return home.AppliedIndex() > before })

	require.NoError(t, home.HoldCommits(b.context(), 1))
	b.step(&kv.KeyStep{Do: kv.KeyRollBack, ID: 7, Parts: []kv.Part{doing(y)}})
	b.Must(t, gatetest.PutCall("", keyIn(3, "later"), "v"))
	require.Empty(t, b.get(y))
	require.NoError(t, home.ReleaseCommits(b.context(), 1))
	require.NoError(t, committed().Err)
	require.Equal(t, "1", b.get(y))
}

func TestAWipeTakesProvisionalRecords(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	x := keyIn(0, "x")
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 7, HoldSec: forever, Parts: []kv.Part{adding(x, 10)}})
	b.step(&kv.KeyStep{Do: kv.KeyCommit, ID: 7, Locked: [][]byte{[]byte(x)}})
	b.Must(t, gatetest.WriteCall("", load.MultiRemove, &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}}))
	require.Empty(t, b.get(x))
}

func TestASplitDividesLocksAndTransactions(t *testing.T) {
	b := newBank(t, gatetest.Options{Shards: 1})
	x, y := keyIn(0, "x"), keyIn(3, "y")
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 7, HoldSec: forever, Parts: []kv.Part{adding(y, 10)}})
	b.step(&kv.KeyStep{Do: kv.KeyCommit, ID: 7, Locked: [][]byte{[]byte(y)}})
	overtaken := make(chan error, 1)
	go func() { // it waits for the lock as a transaction of one shard
		_, err := b.try("", adding(x, 1), adding(y, 1))
		overtaken <- err
	}()
	b.Split()
	b.OpenChild()
	require.GreaterOrEqual(t, number([]byte(b.get(y))), 10)
	require.NoError(t, <-overtaken)
	require.Equal(t, []string{"1", "11"}, []string{b.get(x), b.get(y)})
}

func TestAStepThatASplitDividesWaitsNoLonger(t *testing.T) {
	b := newBank(t, gatetest.Options{Shards: 1})
	x, y := keyIn(0, "x"), keyIn(3, "y")
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 7, HoldSec: forever, Parts: []kv.Part{doing(x)}})
	divided := b.waitingLock(8, x, y)
	b.Split()
	require.ErrorIs(t, divided().Err, kv.ErrForeign)
}

func TestAStepReachesTheChildWhileAWriteWaitsAtTheParent(t *testing.T) {
	b := newBank(t, gatetest.Options{Shards: 1})
	x, y := keyIn(0, "x"), keyIn(3, "y")
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 7, Home: slotOf(y), HoldSec: forever, Parts: []kv.Part{adding(x, 10)}})
	waiting := b.Begin(gatetest.WriteCall("", load.Incr, &kv.Add{Key: stored(x), Delta: 1}))
	b.Split()
	b.OpenChild()
	b.step(&kv.KeyStep{Do: kv.KeyCommit, ID: 7, Home: slotOf(y), Parts: []kv.Part{adding(y, -10)}, Locked: [][]byte{[]byte(x)}})
	b.step(&kv.KeyStep{Do: kv.KeyRollForward, ID: 7, Parts: []kv.Part{doing(x)}})
	require.NoError(t, waiting().Err)
	require.Equal(t, []string{"11", "-10"}, []string{b.get(x), b.get(y)})
}

func TestAnAttemptIsNotKeptBackForThoseWhoWaitForIt(t *testing.T) {
	b := newBank(t, gatetest.Options{Shards: 1})
	x, y := keyIn(0, "x"), keyIn(3, "y")
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 7, HoldSec: forever, Parts: []kv.Part{doing(x)}})
	second := b.waitingLock(8, x, y)
	b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 7, HoldSec: forever, Parts: []kv.Part{doing(y)}})
	b.step(&kv.KeyStep{Do: kv.KeyRollBack, ID: 7, Parts: []kv.Part{doing(x), doing(y)}})
	require.NoError(t, second().Err)
}

// waitingLock begins a step that locks two hash keys, and returns once it has been turned back.
func (b bank) waitingLock(id uint64, x, y string) func() *route.Call {
	before := b.entries()
	s := &kv.KeyStep{Do: kv.KeyLock, ID: id, Deadline: math.MaxUint32, Parts: []kv.Part{doing(x), doing(y)}, Places: []uint16{0, 1}}
	wait := b.Begin(gatetest.WriteCall("", load.Txn, s))
	b.Await("the step to be turned back", func() bool { return b.entries() > before })
	return wait
}

// transfer moves money between random accounts, beside plain increments and audits. It returns what each has received.
func (b bank) transfer(callers, rounds int) map[string]int {
	var accounts []string
	var audit []kv.Part
	for i := range 2 * bankShards {
		accounts = append(accounts, keyIn(i%bankShards, fmt.Sprint(i, "-")))
		audit = append(audit, getting(accounts[i]))
	}
	var mu sync.Mutex
	var work sync.WaitGroup
	received := map[string]int{}
	for range callers {
		work.Go(func() {
			for range rounds {
				var parts []kv.Part
				order := rand.Perm(len(accounts))[:2+rand.IntN(3)]
				for _, i := range order[1:] {
					parts = append(parts, adding(accounts[i], 1))
				}
				parts = append(parts, adding(accounts[order[0]], -int64(len(parts))))
				id := [...]string{"", kv.NewTransactionID(parts), fmt.Sprint(rand.Uint64())}[rand.IntN(3)]
				if id == "" && b.Router.ShardAt(gatetest.Table, 0).Leader != "" { // a reply may be lost
					id = kv.NewTransactionID(parts)
				}
				v, err := b.try(id, parts...)
				if !assert.NoError(b.t, err) || !assert.Equal(b.t, kv.OK, v.Status) {
					return
				}
				mu.Lock()
				for _, p := range parts {
					received[string(p.HashKey)] += int(p.Do[0].Delta)
				}
				mu.Unlock()
				b.audit(audit)
			}
		})
	}
	work.Wait()
	return received
}

func (b bank) audit(all []kv.Part) {
	if rand.IntN(4) > 0 {
		return
	}
	v, err := b.try("", all...)
	sum := 0
	for _, r := range v.Results {
		sum += number(r.Got[0].Value)
	}
	assert.NoError(b.t, err)
	assert.Len(b.t, v.Results, len(all))
	assert.Zero(b.t, sum)
}

func TestContendedTransfersAllEnd(t *testing.T) {
	skip.IfShort(t)
	b := newBank(t, gatetest.Options{})
	for account, want := range b.transfer(30, 15) {
		require.Equal(t, want, number([]byte(b.get(account))))
	}
	b.awaitUnlocked()
}

func TestTransfersSurviveLostMessages(t *testing.T) {
	leader, links := newBank(t, gatetest.Options{}), gatetest.NewLinks(t)
	b := bank{Node: gatetest.Start(t, gatetest.Options{Shards: bankShards, Follows: true, Peers: links}), t: t}
	b.SetLeader(leader.Listen(leader.Port(leader.Mux()), gatetest.Server))
	var late sync.WaitGroup
	var stragglers atomic.Int32
	lossy := func(send func() error) error {
		switch fate := rand.IntN(60); {
		case fate < 2:
			return kv.ErrTimeout
		case fate < 4:
			return errors.Join(send(), kv.ErrTimeout)
		case fate == 4 && stragglers.Add(1) <= 2: // each may keep its keys for seconds
			late.Go(func() {
				time.Sleep(20 * time.Millisecond)
				_ = send()
			})
			return kv.ErrTimeout
		}
		return send()
	}
	links.Intercept.Store(&lossy)
	received := b.transfer(8, 15)
	stragglers.Store(math.MaxInt16)
	links.Intercept.Store(nil)
	leader.awaitUnlocked()
	late.Wait()
	for account, want := range received {
		require.Equal(t, want, number([]byte(leader.get(account))))
	}
}

func TestLockedPlansLoseNoUpdate(t *testing.T) {
	skip.IfShort(t)
	b := newBank(t, gatetest.Options{})
	x, y, unused := keyIn(0, "x"), keyIn(2, "y"), keyIn(1, "unused")
	hashKeys := [][]byte{[]byte(y), []byte(unused), []byte(x)}
	next := func(hashKey string) kv.Part {
		return doing(hashKey, kv.Mutation{Kind: kv.KindPut, Value: []byte(strconv.Itoa(number([]byte(b.get(hashKey))) + 1))})
	}
	const callers = 50
	var work sync.WaitGroup
	for range callers {
		work.Go(func() {
			v, err := b.Router.TransactLocked(b.context(), b.client(), hashKeys, func() ([]kv.Part, error) { return []kv.Part{next(x), next(y)}, nil })
			assert.NoError(t, err)
			assert.Len(t, v.Results, 2)
			assert.NoError(t, b.Do(gatetest.WriteCall("", load.Incr, &kv.Add{Key: stored(x), Delta: 1})).Err)
		})
	}
	work.Wait()
	require.Equal(t, []string{"100", "50"}, []string{b.get(x), b.get(y)})

	_, err := b.Router.TransactLocked(b.context(), b.client(), hashKeys, func() ([]kv.Part, error) { return []kv.Part{adding("other", 1)}, nil })
	require.ErrorContains(t, err, "has not locked")
	b.awaitUnlocked()
}

func TestEachPartNeedsItsRights(t *testing.T) {
	b := newBank(t, gatetest.Options{Rules: gatetest.Users, Envs: map[string]string{setting.AuditName: "writes"}})
	mine, also, foreign := keyIn(0, "a"), keyIn(3, "a"), keyIn(3, "b")
	_, err := b.as("ada").try("", adding(mine, 1), adding(also, 1), adding(foreign, 1))
	require.ErrorIs(t, err, kv.ErrForbidden)
	_, err = b.as("bob").try("", getting(mine), adding(also, 1))
	require.ErrorIs(t, err, kv.ErrForbidden)
	_, err = b.as("dan").try("", doing(mine, kv.Mutation{Kind: kv.KindRemove}), getting(also))
	require.ErrorIs(t, err, kv.ErrForbidden)
	b.awaitUnlocked()

	b.AuditLines()
	b.as("ada").run("id", adding(mine, 1), adding(also, 2))
	lines := fmt.Sprint(b.AuditLines())
	require.Regexp(t, `ada txn "?`+mine, lines)
	require.Regexp(t, `ada txn "?`+also, lines)
	v := b.as("bob").run("", getting(mine), getting(also))
	require.Equal(t, []int{1, 2}, []int{number(v.Results[0].Got[0].Value), number(v.Results[1].Got[0].Value)})
	v, err = b.Router.TransactionOutcome(b.context(), b.as("dan").client(), "id")
	require.NoError(t, err)
	require.Equal(t, kv.Late, v.Status, "the id of another user")

	for err == nil {
		_, err = b.as("fay").try("", adding(mine, 0), adding(also, 0))
	}
	require.ErrorIs(t, err, gate.ErrQuota)
}

func TestATableThatDeniesWritesServesTransactionsThatRead(t *testing.T) {
	b := newBank(t, gatetest.Options{Envs: map[string]string{setting.DenyClients: "timeout*write"}})
	x, y := keyIn(0, "x"), keyIn(3, "y")
	_, err := b.try("", getting(x), adding(y, 1))
	require.ErrorIs(t, err, kv.ErrDenied)
	require.Equal(t, kv.OK, b.run("", getting(x), getting(y)).Status)
	v, err := b.Router.TransactionOutcome(b.context(), b.client(), "id")
	require.NoError(t, err)
	require.Equal(t, kv.Late, v.Status)
	b.awaitUnlocked()
}

// A part must mean what the same operations mean in an Edit or a Txn, also after a stay in a lock.
func TestPartsEqualPlainWrites(t *testing.T) {
	skip.IfShort(t)
	b, random := newBank(t, gatetest.Options{}), rand.New(rand.NewPCG(1, 2))
	plain, locked, direct := keyIn(1, "plain"), keyIn(0, "locked"), keyIn(3, "direct")
	name := func() []byte { return []byte{byte('a' + random.IntN(6))} }
	expiry := time.Now().Add(time.Hour).UnixMilli()
	listing := object.AppendOp(object.AppendOp(object.AppendOp(nil, object.AllFields, 0, 0), object.GetString, 0, 0), object.ExpiryOf, object.Absolute, 0)
	contents := func(hashKey string) []byte {
		return b.Must(t, gatetest.QueryCall("", &kv.Inspect{Ops: listing, Want: kv.Want{HashKey: []byte(hashKey)}})).Rows[0].Value
	}
	for round := range 200 {
		var part kv.Part
		for range 1 + random.IntN(6) {
			value, at := []byte(strconv.Itoa(random.IntN(100))), expiry+random.Int64N(1e6)
			if round%2 == 0 {
				kinds := []kv.Kind{kv.KindPut, kv.KindPut, kv.KindRemove, kv.KindGet, kv.KindExpire, kv.KindRemoveRange}
				m := kv.Mutation{Kind: kinds[random.IntN(len(kinds))], SortKey: name(), Value: value}
				if m.Kind == kv.KindRemoveRange {
					m.Value = name()[:random.IntN(2)]
				}
				part.Do = append(part.Do, m)
				continue
			}
			part.Ops = append(part.Ops, [][]byte{
				object.AppendOp(nil, object.SetFields, 0, 0, name(), value, name(), value), object.AppendOp(nil, object.SetFields, 0, 0, name(), value),
				object.AppendOp(nil, object.AddInteger, object.OfField, 3, name()), object.AppendOp(nil, object.TakeFields, object.Remove, 0, name()),
				object.AppendOp(nil, object.SetString, 0, 0, value), object.AppendOp(nil, object.Delete, 0, 0),
				object.AppendOp(nil, object.Expire, object.Timed|object.Absolute, at), listing,
			}[random.IntN(8)]...)
		}
		var w kv.Write = &kv.Txn{HashKey: []byte(plain), Then: part.Do}
		if part.Do == nil {
			w = &kv.Edit{HashKey: []byte(plain), Ops: part.Ops}
		}
		want := b.Must(t, gatetest.WriteCall("", load.Txn, w)).Outcome
		first, second := part, part
		first.HashKey, second.HashKey = []byte(locked), []byte(direct)
		for i, got := range b.run("", first, second).Results {
			require.True(t, bytes.Equal(want.Results, got.Results), "round %d", round)
			require.Len(t, got.Got, len(want.Got))
			for j := range got.Got {
				require.Equal(t, fmt.Sprint(want.Got[j].Exists, string(want.Got[j].Value), want.Got[j].Expire), fmt.Sprint(got.Got[j].Exists, string(got.Got[j].Value), got.Got[j].Expire))
			}
			require.Equal(t, contents(plain), contents([]string{locked, direct}[i]), "round %d", round)
		}
	}
}

func TestALargeHashIsReplacedAndGuarded(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	hash, other := keyIn(0, "hash"), keyIn(3, "other")
	fill := &kv.Mutate{HashKey: []byte(hash)}
	for i := range 3000 {
		fill.Mutations = append(fill.Mutations, kv.Mutation{Kind: kv.KindPut, SortKey: []byte(strconv.Itoa(i))})
	}
	b.Must(t, gatetest.WriteCall("", load.MultiPut, fill))
	ops := object.AppendOp(object.AppendOp(nil, object.Delete, 0, 0), object.SetFields, 0, 0, []byte("5"), []byte("v"))
	ops = object.AppendOp(ops, object.CountFields, 0, 0)

	guarded := append(object.AppendOp(nil, object.Guard, 0, object.EmptyFingerprint), ops...)
	require.Equal(t, kv.Unmet, b.run("", kv.Part{HashKey: []byte(hash), Ops: guarded}, adding(other, 1)).Status)
	results := object.Results(b.run("", kv.Part{HashKey: []byte(hash), Ops: ops}, adding(other, 1)).Results[0].Results)
	require.Equal(t, []int64{1, 1, 1}, []int64{results.Next().Int, results.Next().Int, results.Next().Int})
	require.Len(t, b.Must(t, gatetest.QueryCall("", &kv.Range{Span: kv.ObjectSpan([]byte(hash), nil)})).Rows, 1)
	require.Equal(t, "1", b.get(other))
}

func TestAnUnmetConditionComesBeforeAnInvalidPartInAnyShard(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	for i := range 16 {
		text, absent := keyIn(i/4, "text"), keyIn(i%4, "absent")
		b.run("", doing(text, kv.Mutation{Kind: kv.KindPut, Value: []byte("x")}))
		for j, invalid := range []kv.Part{adding(text, 1), given(adding(text, 1), kv.IfIntEqual, "1")} {
			v := b.run(fmt.Sprint(i, j), invalid, given(getting(absent), kv.IfExists, ""))
			require.Equal(t, kv.Verdict{Status: kv.Unmet, Part: 1}, withoutNumber(v), "%s and %s", text, absent)
		}
	}
}
