package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/mishap"
	"github.com/arionkv/arion/test/skip"
)

var aHashKey, aSortKey = []byte(keysIn("key", upperHalf, 1)[0]), []byte(cellName(0))

// A stage is a cluster with default settings, and with the table t of one shard.
type stage struct {
	*cluster.Cluster
	t     *testing.T
	table *client.Table
}

func onStage(t *testing.T, o cluster.Options, test func(*testing.T, *stage)) {
	cluster.Virtual(t, o, func(t *testing.T, c *cluster.Cluster) {
		s := &stage{c, t, c.Connect().Table("t")}
		s.do("create t -e storage.shards=1,redis.database=0")
		time.Sleep(3 * time.Second) // until all servers know
		test(t, s)
	})
}

func (s *stage) do(line string) string {
	out, errOut, status := s.Shell(s.t.Context(), strings.Fields(line)...)
	require.Zero(s.t, status, "%s: %s", line, errOut)
	return out
}

func (s *stage) shard() admin.Shard {
	shards, err := admin.New(s.table.Client()).Shards(s.t.Context(), "t")
	require.NoError(s.t, err)
	return shards[0]
}

func (s *stage) leader() string { return s.NameAt(s.shard().Leader) }

func (s *stage) value() string {
	value, err := s.table.Get(s.t.Context(), aHashKey, aSortKey)
	require.NoError(s.t, absentIsFine(err))
	return string(value)
}

// interrupted starts a write whose reply is lost, and whose client reaches no server again before finish is called.
func interrupted(ctx context.Context, c *cluster.Cluster, table string, write func(context.Context, *client.Table) error) (finish func() error) {
	var away atomic.Bool
	lost, result := make(chan struct{}), make(chan error, 1)
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
		if away.Load() {
			return nil, errors.New("the network is down")
		}
		return c.Dial(ctx, addr)
	}
	conn := c.Connect(client.WithDialer(mishap.Around(dial, mishap.Once(func(deliver, sever func()) {
		away.Store(true)
		mishap.LostReply(200*time.Millisecond)(deliver, sever)
		close(lost)
	}))))
	go func() {
		ctx, cancel := context.WithTimeout(ctx, time.Hour)
		defer cancel()
		result <- write(ctx, conn.Table(table))
	}()
	select {
	case <-lost:
	case <-ctx.Done():
	}
	return sync.OnceValue(func() error {
		away.Store(false)
		return <-result
	})
}

// incrementTo returns an increment that must arrive at a sum.
func incrementTo(hashKey []byte, want int64) func(context.Context, *client.Table) error {
	return func(ctx context.Context, t *client.Table) error {
		sum, err := t.Incr(ctx, hashKey, aSortKey, 1)
		return holds(sum == want, err)
	}
}

func holds(condition bool, err error) error {
	if err == nil && !condition {
		return errors.New("that is not the first outcome")
	}
	return err
}

func TestRetriesUndoNoLaterWrite(t *testing.T) {
	one, isOne := []byte("1"), client.Check{SortKey: aSortKey, Type: client.BytesEqual, Operand: []byte("1"), ReturnValue: true}
	writes := map[string]func(context.Context, *client.Table) error{
		"set":   func(ctx context.Context, t *client.Table) error { return t.Set(ctx, aHashKey, aSortKey, one) },
		"del":   func(ctx context.Context, t *client.Table) error { return t.Del(ctx, aHashKey, aSortKey) },
		"clear": func(ctx context.Context, t *client.Table) error { return t.ClearRange(ctx, aHashKey, client.Range{}) },
		"wipe":  func(ctx context.Context, t *client.Table) error { return t.Wipe(ctx, client.Wipe{All: true}) },
		"incr":  incrementTo(aHashKey, 2),
		"rows": func(ctx context.Context, t *client.Table) error {
			_, err := t.SetRows(ctx, []client.Row{{HashKey: aHashKey, SortKey: aSortKey}, {HashKey: aHashKey, SortKey: one}})
			return err
		},
		"condition": func(ctx context.Context, t *client.Table) error {
			r, err := t.CheckAndSet(ctx, aHashKey, isOne, client.Put{SortKey: aSortKey})
			return holds(r.Passed && string(r.Value) == "1", err)
		},
		"txn": func(ctx context.Context, t *client.Table) error {
			r, err := t.Txn(aHashKey).If(isOne).Then(client.PutMutation(aSortKey, make([]byte, 5000), 0), client.GetMutation(aSortKey)).Commit(ctx)
			return holds(r.Held && len(r.Records[0].Value) == 5000 && r.Records[0].Version == r.Version, err)
		},
	}
	onStage(t, cluster.Options{}, func(t *testing.T, s *stage) {
		set := func(value string) { require.NoError(t, s.table.Set(t.Context(), aHashKey, aSortKey, []byte(value))) }
		for name, write := range writes {
			set("1")
			finish := interrupted(t.Context(), s.Cluster, "t", write)
			set("7")
			require.NoError(t, finish(), name)
			require.Equal(t, "7", s.value(), "%s with a lost reply", name)

			set("1")
			late := s.Connect(client.WithDialer(mishap.Around(s.ClientHost("").Dial, mishap.Once(mishap.LateRequest(time.Second)))))
			require.NoError(t, write(t.Context(), late.Table("t")), name)
			set("1")
			before, err := s.table.GetRecord(t.Context(), aHashKey, aSortKey)
			require.NoError(t, err)
			time.Sleep(2 * time.Second)
			after, err := s.table.GetRecord(t.Context(), aHashKey, aSortKey)
			require.NoError(t, err, name)
			require.Equal(t, before, after, "%s that arrives after its retry", name)
		}

		finish := interrupted(t.Context(), s.Cluster, "t", writes["wipe"])
		s.do("shard split " + s.shard().Name)
		time.Sleep(10 * time.Second)
		set("7")
		require.NoError(t, finish())
		require.Equal(t, "7", s.value(), "the wipe has gone on in the new shard")
	})
}

func TestRetriesFindTheOutcomeOrSayUnknown(t *testing.T) {
	skip.IfShort(t)
	onStage(t, cluster.Options{}, func(t *testing.T, s *stage) {
		for i, c := range []struct {
			name      string
			meanwhile func()
			unknown   bool
		}{
			{"failover", func() { s.Kill(s.leader()) }, false},
			{"power failure", func() {
				s.PowerOff(s.Replicas()...)
				for _, name := range s.Replicas() {
					s.Restart(name)
				}
			}, false},
			{"doubling", func() { require.NoError(t, admin.New(s.table.Client()).DoublePartitions(t.Context(), "t", 512)) }, false},
			{"too old", func() { time.Sleep(11 * time.Minute) }, true},
		} {
			finish := interrupted(t.Context(), s.Cluster, "t", incrementTo(aHashKey, int64(i+1)))
			c.meanwhile()
			if err := finish(); c.unknown {
				require.True(t, client.IsUnknownOutcome(err), "%s: %v", c.name, err)
			} else {
				require.NoError(t, err, c.name)
			}
			require.Equal(t, fmt.Sprint(i+1), s.value(), c.name)
		}
	})
}

func TestRetriesOutlastAStandby(t *testing.T) {
	skip.IfShort(t)
	onStage(t, cluster.Options{Metas: 1, Replicas: 3}, func(t *testing.T, s *stage) {
		// refused returns the result of a write whose reply is lost, and whose retries meet a standby.
		refused := func(write func(context.Context, *client.Table) error) <-chan error {
			finish, result := interrupted(t.Context(), s.Cluster, "t", write), make(chan error, 1)
			s.do("envs set replica.deny_client_request standby*write --table t")
			time.Sleep(3 * time.Second)
			require.ErrorIs(t, s.table.Set(t.Context(), aHashKey, aSortKey, nil), client.ErrDisabled, "a first attempt ends at once")
			go func() { result <- finish() }()
			return result
		}
		transaction := func(ctx context.Context, t *client.Table) error {
			_, err := t.Transaction().Then(aHashKey, client.IncrMutation(aSortKey, 1)).Commit(ctx)
			return err
		}
		for i, write := range []func(context.Context, *client.Table) error{incrementTo(aHashKey, 1), transaction} {
			result := refused(write)
			time.Sleep(5 * time.Second)
			s.do("envs del replica.deny_client_request --table t")
			require.NoError(t, <-result)
			require.Equal(t, fmt.Sprint(i+1), s.value())
			time.Sleep(3 * time.Second)
		}

		began := time.Now()
		require.True(t, client.IsUnknownOutcome(<-refused(incrementTo(aHashKey, 3))))
		require.Less(t, time.Since(began), 11*time.Minute, "the retries end with the life of the id")
		require.Equal(t, "3", s.value())
	})
}

// request returns the status and the body of the answer to an HTTP request.
func request(ctx context.Context, dial mishap.Dial, method, url, idempotencyKey string) string {
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return err.Error()
	}
	if idempotencyKey != "" {
		req.Header.Set("Idempotency-Key", idempotencyKey)
	}
	resp, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return err.Error()
	}
	body, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return err.Error()
	}
	return fmt.Sprint(resp.StatusCode, " ", strings.TrimSpace(string(body)))
}

func recordURL(addr, table string, hashKey []byte) string {
	return fmt.Sprintf("http://%s/api/v1/tables/%s/records/%s/%s", addr, table, hashKey, aSortKey)
}

func TestForwardedWritesOutliveTheirLeader(t *testing.T) {
	onStage(t, cluster.Options{}, func(t *testing.T, s *stage) {
		leader, via := s.leader(), s.Replicas()[0]
		if via == leader {
			via = s.Replicas()[1]
		}
		post := func(query, key string) string {
			return request(t.Context(), s.ClientHost("").Dial, "POST", recordURL(s.Addr(via), "t", aHashKey)+"/increment"+query, key)
		}
		for i := range 8 { // which opens the connections to the leader
			require.Equal(t, fmt.Sprint("200 ", i+1), post("", ""))
		}
		s.Net().SetLink(s.Host(leader), s.Host(via), memnet.Link{Cut: true})
		answer := make(chan string)
		go func() { answer <- post("", "") }()
		time.Sleep(200 * time.Millisecond)
		require.Equal(t, "9", s.value())
		s.PowerOff(leader)
		require.Equal(t, "200 9", <-answer)

		require.Equal(t, "200 10", post("?ttl=600", "a"))
		time.Sleep(2 * time.Second)
		require.Equal(t, "200 11", post("?ttl=600", "b"))
		require.Equal(t, "200 10", post("?ttl=600", `"a"`))
		require.Contains(t, post("?by=2", "a"), "422 ")
		require.Contains(t, post("", strings.Repeat("a", 129)), "400 ")
		require.Equal(t, "11", s.value())
	})
}

func TestTTLsGoByTheClustersClockAndNeverEndEarly(t *testing.T) {
	const ttl = 2 * time.Second
	for _, skew := range []time.Duration{time.Hour, -time.Hour} {
		onStage(t, cluster.Options{Metas: 1, Replicas: 3}, func(t *testing.T, s *stage) {
			ctx, table := t.Context(), s.table
			s.do("envs set default_ttl 2 --table t")
			for _, name := range s.Names() {
				s.Stop(name)
				require.NoError(t, s.SetClock(name, skew))
			}
			for _, name := range s.Names() {
				s.Restart(name)
			}
			time.Sleep(10 * time.Second)
			now, err := table.Now(ctx)
			require.NoError(t, err)
			require.WithinDuration(t, time.Now().Add(skew), now, time.Second)

			until, absent := now.Add(5*time.Hour).Truncate(time.Second), client.Check{Type: client.ValueNotExist}
			both := []client.Mutation{client.PutUntilMutation([]byte("fixed"), nil, until), client.PutMutation(aSortKey, nil, ttl)}
			errOf := func(_ any, err error) error { return err }
			for name, write := range map[string]func(k []byte) error{
				"default": func(k []byte) error { return table.Set(ctx, k, aSortKey, nil) },
				"set":     func(k []byte) error { return table.SetTTL(ctx, k, aSortKey, nil, ttl) },
				"multi":   func(k []byte) error { return table.MultiSetTTL(ctx, k, []client.Record{{}, {SortKey: aSortKey}}, ttl) },
				"incr":    func(k []byte) error { return errOf(table.IncrTTL(ctx, k, aSortKey, 1, ttl)) },
				"lock": func(k []byte) error {
					return errOf(table.CheckAndSet(ctx, k, absent, client.Put{SortKey: aSortKey, TTL: ttl}))
				},
				"mutate": func(k []byte) error { return errOf(table.CheckAndMutate(ctx, k, absent, both)) },
				"txn":    func(k []byte) error { return errOf(table.Txn(k).Else(both[1]).Then(both...).Commit(ctx)) },
				"transaction": func(k []byte) error {
					return errOf(table.Transaction().Then(k, both[0]).Then(aHashKey, both[0]).Then(k, both[1]).Commit(ctx))
				},
				"transact": func(k []byte) error {
					return table.Transact(ctx, func(tx *client.Tx) error {
						tx.SetTTL(k, aSortKey, nil, ttl)
						return nil
					})
				},
			} {
				time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(1500 * time.Millisecond)))
				require.NoError(t, write([]byte(name)), name)
				r, err := table.GetRecord(ctx, []byte(name), aSortKey)
				require.NoError(t, err, name)
				assert.WithinRange(t, r.Expires, r.Written.Add(ttl), r.Written.Add(ttl+time.Second), name)
				left, err := table.TTL(ctx, []byte(name), aSortKey)
				require.NoError(t, err)
				assert.Equal(t, ttl, left, name)
			}
			for _, name := range []string{"mutate", "txn", "transaction"} {
				r, err := table.GetRecord(ctx, []byte(name), []byte("fixed"))
				require.NoError(t, err)
				assert.WithinDuration(t, until, r.Expires, 0, name)
			}
		})
	}
}

func TestRepeatedBatchKeepsItsOrder(t *testing.T) {
	onStage(t, cluster.Options{}, func(t *testing.T, s *stage) {
		put := `{"op":"put","hash_key":"h","sort_key":"s","value":"`
		body := `{"operations":[` + put + strings.Repeat("a", 2000) + `"},` + put + `last"}]}`
		for _, limit := range []string{"1KB", "1MB"} { // stands for any passing refusal: busy, throttled, no leader
			s.do("envs set replica.max_value_size " + limit + " --table t")
			time.Sleep(3 * time.Second)
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.Addr(s.leader())+"/api/v1/tables/t/batch", strings.NewReader(body))
			require.NoError(t, err)
			req.Header.Set("Idempotency-Key", "k")
			req.Header.Set("Content-Type", "application/json")
			resp, err := (&http.Transport{DialContext: s.ClientHost("").Dial, DisableKeepAlives: true}).RoundTrip(req)
			require.NoError(t, err)
			require.NoError(t, resp.Body.Close())
		}
		value, err := s.table.Get(t.Context(), []byte("h"), []byte("s"))
		require.NoError(t, err)
		require.Equal(t, "last", string(value[:4]))
	})
}

func TestTTLsBeginAfterTheWaitForALeader(t *testing.T) {
	for _, way := range []string{"http", "transaction"} {
		onStage(t, cluster.Options{Replicas: 3}, func(t *testing.T, s *stage) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			s.value() // which fetches the routes
			leader := s.leader()
			s.Isolate(leader)
			s.Isolate(s.others(leader)[0])
			time.Sleep(5 * time.Second)
			time.AfterFunc(2*time.Second, s.Heal)
			if way == "http" {
				require.Equal(t, "204 ", request(ctx, s.ClientHost("").Dial, "PUT", recordURL(s.Addr(leader), "t", aHashKey)+"?ttl=60", ""))
			} else {
				_, err := s.table.Transaction().Then(aHashKey, client.PutMutation(aSortKey, nil, time.Minute)).Commit(ctx)
				require.NoError(t, err)
			}
			r, err := s.table.GetRecord(ctx, aHashKey, aSortKey)
			require.NoError(t, err)
			assert.GreaterOrEqual(t, r.Expires.Sub(r.Written), time.Minute, way)
		})
	}
}

// plantOutcome leaves a client without the reply to an increment. Its retry stays with the table that it has begun with.
func (x *crossing) plantOutcome() func(fate) {
	k := lowKeys("once", 1)[1]
	ctx, cancel := context.WithCancel(x.ctx)
	finish := interrupted(ctx, x.from.records.site.Cluster, x.from.records.name, incrementTo([]byte(k), 1))
	same := x.sameFields(k)
	return func(f fate) {
		time.AfterFunc(10*time.Second, cancel) // at a standby it would go on until the other states have expired
		if err := finish(); f == kept {
			x.succeeds(err)
		} else {
			x.equal("the outcome is unknown", true, client.IsUnknownOutcome(err))
		}
		same(f)
	}
}

func (x *crossing) plantIdempotencyKey() func(fate) {
	increment := func(at place) {
		url := recordURL(at.site.Addr(x.leader(at, 0)), at.name, []byte(lowKeys("named", 1)[1])) + "/increment"
		x.equal("the answer", "200 1", request(x.briefly(), at.site.clientHost.Dial, "POST", url, "first"))
	}
	increment(x.from.records)
	return func(f fate) {
		if f == kept {
			increment(x.to.records)
		}
	}
}
