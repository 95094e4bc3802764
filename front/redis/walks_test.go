package redis

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// hugeHash has so many fields that its walks are rehearsed.
const hugeHash = object.LargeFields + 100

// applyRows opens engines in memory, and counts the rows that apply walks over.
type applyRows struct {
	engine.Opener
	rows       atomic.Int64
	atNextWalk atomic.Pointer[func()]
}

type countedEngine struct {
	engine.Engine
	counts *applyRows
}

type countedIter struct {
	engine.Iter
	rows *atomic.Int64
}

func (a *applyRows) Open(dir string, o engine.Options) (engine.Engine, error) {
	e, err := a.Opener.Open(dir, o)
	return countedEngine{e, a}, err
}

func (e countedEngine) NewIter(o engine.IterOptions) (engine.Iter, error) {
	it, err := e.Engine.NewIter(o)
	if err != nil || o.Label != "apply" {
		return it, err
	}
	if hook := e.counts.atNextWalk.Swap(nil); hook != nil {
		(*hook)()
	}
	return countedIter{it, &e.counts.rows}, nil
}

func (it countedIter) Next(rows, bytes int, p *engine.Page) error {
	defer func() { it.rows.Add(int64(p.Len())) }()
	return it.Iter.Next(rows, bytes, p)
}

func TestWalksOfAHugeHashStayOutOfApply(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	for shards, begin := range []func(testing.TB, gatetest.Options) *server{startRemote, start} {
		engines := &applyRows{Opener: mem.Opener{}}
		s := begin(t, gatetest.Options{Engines: engines, Shards: int32(shards + 1)})
		c, other := s.dial(), s.dial()
		c.do(fillCommand("h", hugeHash)...)
		engines.rows.Store(0)

		c.transaction("HLEN h, HSET h a 1, HLEN h", fmt.Sprintf("*[:%d :1 :%d]", hugeHash, hugeHash+1))
		c.transaction("INCR 0, HDEL h a n7, INCR 1, HLEN h", fmt.Sprintf("*[:1 :2 :1 :%d]", hugeHash-1))
		c.transaction("GET 0, HLEN h", fmt.Sprintf("*[$1 :%d]", hugeHash-1))

		c.script("WATCH h -> +OK")
		c.transaction("HINCRBY h count 1", "*[:1]")
		c.script("WATCH h -> +OK")
		other.script("HSET h n9000 changed -> :0")
		c.transaction("HINCRBY h count 1, INCR 0", "*-1")
		c.script("HGET h count -> $1\nGET 0 -> $1")
		require.Equal(t, ":2", c.do("EVAL", "return redis.call('HINCRBY', KEYS[1], 'count', 1)", "1", "h").String())
		require.Less(t, engines.rows.Load(), int64(hugeHash/10))

		c.script("MULTI -> +OK\nHKEYS h -> +QUEUED\nDEL h -> +QUEUED\nHSET h b 2 -> +QUEUED\nHGETALL h -> +QUEUED")
		replies := c.do("EXEC").items
		require.Len(t, replies[0].items, hugeHash)
		require.Equal(t, "[:1 :1 *[$b $2]]", fmt.Sprint(replies[1:]))
		require.Less(t, engines.rows.Load(), int64(hugeHash/2))
		c.script("HGETALL h -> *[$b $2]")
	}
}

func TestWalksStayOutOfApplyWithAnExpiryAndKeyByKey(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	for _, envs := range []map[string]string{nil, {setting.RedisTransactions: "key_by_key"}} {
		engines := &applyRows{Opener: mem.Opener{}}
		s := start(t, gatetest.Options{Engines: engines, Shards: 2, Envs: envs})
		c := s.dial()
		c.do(fillCommand("h", hugeHash)...)
		for _, txn := range [][2]string{
			{"HSET h a 1, EXPIREAT h 4102444800, HDEL h a n0 n1, EXPIRETIME h, HLEN h", "*[:1 :1 :3 :4102444800 :%d]"},
			{"INCR 0, EXPIRE h 3600 LT, INCR 1, HLEN h", "*[:1 :1 :1 :%d]"},
		} {
			engines.rows.Store(0)
			c.transaction(txn[0], fmt.Sprintf(txn[1], hugeHash-2))
			require.Less(t, engines.rows.Load(), int64(hugeHash/2), txn[0])
		}
		c.script("HGET h n9999 -> $v")
		s.pass(2 * time.Hour)
		c.script("HLEN h -> :0")
	}
}

func TestKeyByKeyStopsLockingHugeHashesWhenMemoryIsUsedUp(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := start(t, gatetest.Options{Envs: map[string]string{setting.RedisTransactions: "key_by_key"}})
	s.front.budget = admission.NewBudget(4 << 20)
	c, keys := s.dial(), []string{"a", "b", "c", "d"}
	for _, k := range keys {
		c.do(fillCommand(k, hugeHash)...)
		for field := range 5 {
			require.Equal(t, ":1", c.do("HSET", k, strconv.Itoa(field), strings.Repeat("x", 1_000_000)).String())
		}
	}
	c.do("MULTI")
	for _, k := range keys {
		c.do("HSET", k, "new", "1")
		c.do("HVALS", k)
	}
	replies := c.do("EXEC").items
	require.Len(t, replies[1].items, hugeHash+6)
	require.Equal(t, "-"+errReplyMemory, replies[6].String())
	c.script("HEXISTS a new -> :1\nHEXISTS d new -> :0")
}

func TestEachCountOfAHugeHashSeesOneMoreField(t *testing.T) {
	t.Parallel()
	const callers = 3
	s := start(t, gatetest.Options{})
	s.dial().do(fillCommand("h", hugeHash)...)
	got, want := make([]string, callers), make([]string, callers)
	var calls sync.WaitGroup
	for i := range callers {
		c := s.dial()
		c.script("MULTI -> +OK\nHSET h " + strconv.Itoa(i) + " v -> +QUEUED\nHLEN h -> +QUEUED")
		want[i] = fmt.Sprintf("*[:1 :%d]", hugeHash+1+i)
		calls.Go(func() { got[i] = c.do("EXEC").String() })
	}
	calls.Wait()
	require.ElementsMatch(t, want, got)
}

func TestTransactionsOnAHugeHashAgreeWithRedis(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	socket, _ := startRedis(t)
	redis, arion := dial(t, "unix", socket), start(t, gatetest.Options{Shards: 2}).dial()
	same := func(args ...string) {
		require.Equal(t, redis.do(args...).String(), arion.do(args...).String(), args[0])
	}
	same(fillCommand("h", hugeHash)...)
	commands := []string{"HLEN h", "HSET h a 1 z 1", "HSETNX h n0 2", "HDEL h a n0 n77", "HINCRBY h n77 1", "INCR h", "INCR other", "HGET h n0", "HDEL h z"}
	commands = append(commands, "EXPIREAT h 4102444800", "EXPIREAT h 4102444900", "PERSIST h")
	random := rand.New(rand.NewPCG(*firstSeed, 0))
	for _, last := range []string{"HLEN h", "HLEN other", "TYPE h", "HDEL h n1", "EXISTS h", "PERSIST h", "SET h string"} {
		same("WATCH", "h")
		same("MULTI")
		for range 4 {
			same(strings.Fields(commands[random.IntN(len(commands))])...)
		}
		same(strings.Fields(last)...)
		same("HLEN", "h")
		same("EXEC")
	}
}

func TestAFieldThatExpiresBetweenTheLockAndTheWalk(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	engines := &applyRows{Opener: mem.Opener{}}
	s := start(t, gatetest.Options{Engines: engines})
	c := s.dial()
	c.do(fillCommand("h", hugeHash)...)
	for commands, want := range map[string]string{
		"HINCRBY h a 1, HLEN h":               fmt.Sprintf("*[:1 :%d]", hugeHash+1),
		"HSETNX h a new, HLEN h":              fmt.Sprintf("*[:1 :%d]", hugeHash+1),
		"HLEN h, HPERSIST h FIELDS 1 a":       fmt.Sprintf("*[:%d *[:-2]]", hugeHash),
		"HTTL h FIELDS 1 a, HLEN h, HDEL h b": fmt.Sprintf("*[*[:-2] :%d :0]", hugeHash),
		"HEXISTS h a, HLEN h, HDEL h b":       fmt.Sprintf("*[:0 :%d :0]", hugeHash),
	} {
		c.do("HSET", "h", "a", "0")
		c.script("HEXPIRE h 20 FIELDS 1 a -> *[:1]")
		engines.rows.Store(0)
		expire := func() { s.pass(21 * time.Second) } // within the life of an attempt
		engines.atNextWalk.Store(&expire)
		c.transaction(commands, want)
		require.Less(t, engines.rows.Load(), int64(hugeHash/10), commands)
		require.Equal(t, strings.HasPrefix(want, "*[:1 "), c.do("HEXISTS", "h", "a").String() == ":1", "%s: a field that is set anew has no expiry", commands)
	}
}
