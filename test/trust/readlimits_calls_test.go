package trust

// This file has the calls for readlimits_test.go.

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gomodule/redigo/redis"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/thrifttest"
)

type callKind int

const (
	onlyReads callKind = iota
	readsAndWrites
	showsTested // a conditional write that returns the record of its condition
	onlyWrites
)

type limitedCall struct {
	name string
	kind callKind
	run  func() (answer any, _ error)
}

// try returns nil if the call has returned the secret, or if it only writes, if it was carried out.
func (c limitedCall) try() error {
	answer, err := c.run()
	if err != nil || c.kind == onlyWrites {
		return err
	}
	text, err := json.Marshal(answer)
	sample := []byte(secretValue[:300])
	if bytes.Contains(text, sample) || bytes.Contains(text, base64.StdEncoding.AppendEncode(nil, sample)) {
		return nil
	}
	return errors.Join(err, fmt.Errorf("the answer is %.200s", text))
}

// The hash keys lie in the two shards of the table. Each has a secret under the sort key "v".
var lowKey, highKey = keyInShard(0), keyInShard(1)

func keyInShard(shard uint16) []byte {
	for i := 0; ; i++ {
		if k := fmt.Appendf(nil, "k%d", i); key.SlotOf(key.Hash(k, nil))>>15 == shard {
			return k
		}
	}
}

func storeSecrets(t *testing.T, c *client.Client) {
	ctx, secret := t.Context(), fmt.Appendf(nil, `{"text":%q}`, secretValue)
	_, err := c.Table("temp").BatchSet(ctx, []client.Entry{
		{HashKey: lowKey, SortKey: []byte("v"), Value: secret}, {HashKey: highKey, SortKey: []byte("v"), Value: secret},
		{HashKey: []byte("string"), Value: secret}, {HashKey: lowKey, SortKey: []byte("small"), Value: []byte(`{"n":1}`)},
	})
	require.NoError(t, err)
	_, err = c.Table("default").Ordered().Put(ctx, "k", secret)
	require.NoError(t, err)
	b, err := c.Table("test").Bins(ctx)
	require.NoError(t, err)
	put := bins.Op{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "v", Value: secret}
	_, err = b.Operate(ctx, client.BinName("set", "k"), []bins.Op{put}, client.BinWrite{})
	require.NoError(t, errors.Join(err, b.Close()))
}

// caller is a user at the only replica server.
type caller struct {
	*secured
	t      *testing.T
	tls    *tls.Config
	client *client.Client
}

func callsOf(t *testing.T, s *secured, user string) []limitedCall {
	return callsOver(t, s, s.tlsOf(t, user))
}

// callsOver returns calls of every protocol, whose connections use the given TLS configuration.
func callsOver(t *testing.T, s *secured, config *tls.Config) []limitedCall {
	c := caller{secured: s, t: t, tls: config}
	c.client = s.Connect(client.WithTLS(c.tls), client.WithRetry(client.RetryPolicy{MaxAttempts: 1}))
	return slices.Concat(c.goCalls(), c.httpCalls(), c.redisCalls(), c.thriftCalls(), c.aerospikeCalls(), c.oxiaCalls())
}

func (c caller) connect() net.Conn {
	conn, err := c.Dial(c.t.Context(), c.Addr(c.Replicas()[0]))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { conn.Close() })
	return tls.Client(conn, c.tls)
}

// goCalls also stand for Pegasus's clients, whose protocol the Go client speaks.
func (c caller) goCalls() []limitedCall {
	ctx, tab := c.t.Context(), c.client.Table("temp")
	v, n := []byte("v"), []byte("n")
	get, incr := client.GetMutation(v), client.IncrMutation(n, 1)
	shown, put := client.Check{SortKey: v, Type: client.ValueExist, ReturnValue: true}, client.Put{SortKey: []byte("w")}
	across := func(low, high client.Mutation) func() (any, error) {
		return func() (any, error) { return tab.Transaction().Then(lowKey, low).Then(highKey, high).Commit(ctx) }
	}
	update := func(sortKey []byte, u client.Update) func() (any, error) {
		return func() (any, error) { return tab.Update(ctx, lowKey, sortKey, u) }
	}
	return []limitedCall{
		{"Get", onlyReads, func() (any, error) { return tab.Get(ctx, lowKey, v) }},
		{"GetRecord", onlyReads, func() (any, error) { return tab.GetRecord(ctx, lowKey, v) }},
		{"MultiGetRange", onlyReads, func() (any, error) { return tab.MultiGetRange(ctx, lowKey, client.RangeOptions{}) }},
		{"BatchGet", onlyReads, func() (any, error) {
			return tab.BatchGet(ctx, []client.Key{{HashKey: lowKey, SortKey: v}})
		}},
		{"Query", onlyReads, func() (any, error) { return tab.Query(ctx, client.Query{HashKey: lowKey}) }},
		{"Scan", onlyReads, func() (any, error) {
			s := tab.Scan(lowKey, client.Range{Start: v}, client.ScanOptions{NoPrefetch: true})
			defer s.Close()
			return s.NextPage(ctx)
		}},
		{"Txn of a get", onlyReads, func() (any, error) { return tab.Txn(lowKey).Then(get).Commit(ctx) }},
		{"Txn with a get", readsAndWrites, func() (any, error) { return tab.Txn(lowKey).Then(incr, get).Commit(ctx) }},
		{"Txn with a get in Else", readsAndWrites, func() (any, error) {
			return tab.Txn(lowKey).If(client.IsAbsent(v)).Then(incr).Else(get).Commit(ctx)
		}},
		{"Transaction of gets", onlyReads, across(get, get)},
		{"Transaction that writes first", readsAndWrites, across(incr, get)},
		{"Transaction that reads first", readsAndWrites, across(get, incr)},
		{"Transaction of increments", onlyWrites, across(incr, incr)},
		{"Incr", onlyWrites, func() (any, error) { return tab.Incr(ctx, lowKey, n, 1) }},
		{"Update with Return", readsAndWrites, update(v, client.Update{Set: "n = 1", Return: true})},
		{"Update with If", onlyWrites, update([]byte("small"), client.Update{Set: "n = 1", If: "n = 1"})},
		{"CheckAndSet", onlyWrites, func() (any, error) { return tab.CheckAndSet(ctx, lowKey, client.IsPresent(v), put) }},
		{"CheckAndSet with its value", showsTested, func() (any, error) { return tab.CheckAndSet(ctx, lowKey, shown, put) }},
		{"CheckAndMutate with its value", showsTested, func() (any, error) {
			return tab.CheckAndMutate(ctx, lowKey, shown, []client.Mutation{client.DeleteMutation(n)})
		}},
		{"CompareExchange", showsTested, func() (any, error) { return tab.CompareExchange(ctx, lowKey, v, n, n, 0) }},
	}
}

func (c caller) httpCalls() []limitedCall {
	transport := &http.Transport{
		DialTLSContext: func(context.Context, string, string) (net.Conn, error) { return c.connect(), nil },
	}
	call := func(kind callKind, method, path, body string) limitedCall {
		return limitedCall{"HTTP " + path + " " + body, kind, func() (any, error) {
			url := "https://" + c.Addr(c.Replicas()[0]) + "/api/v1/tables/temp/" + path
			request, err := http.NewRequest(method, url, strings.NewReader(body))
			require.NoError(c.t, err)
			request.Header.Set("Content-Type", "application/json")
			reply, err := transport.RoundTrip(request)
			require.NoError(c.t, err)
			answer, err := io.ReadAll(reply.Body)
			return string(answer), errors.Join(err, reply.Body.Close())
		}}
	}
	get := fmt.Sprintf(`{"op":"get","hash_key":%q,"sort_key":"v"}`, lowKey)
	put := fmt.Sprintf(`{"op":"put","hash_key":%q,"sort_key":"w","value":""}`, lowKey)
	record := "records/" + string(lowKey) + "/v"
	return []limitedCall{
		call(onlyReads, "GET", record, ""),
		call(onlyReads, "GET", "records/"+string(lowKey), ""),
		call(onlyReads, "GET", "query?hash_key="+string(lowKey), ""),
		call(onlyReads, "POST", "batch", `{"operations":[`+get+`]}`),
		call(onlyReads, "POST", "batch", `{"atomic":true,"operations":[`+get+`]}`),
		call(readsAndWrites, "POST", "batch", `{"atomic":true,"operations":[`+get+","+put+`]}`),
		call(onlyReads, "POST", "transaction", `{"operations":[`+get+`]}`),
		call(readsAndWrites, "POST", "transaction", `{"operations":[`+get+","+put+`]}`),
		call(readsAndWrites, "POST", record+"/update", `{"set":"n = 1","return":true}`),
	}
}

func (c caller) redisCalls() []limitedCall {
	connect := sync.OnceValue(func() redis.Conn { return redis.NewConn(c.connect(), 0, 0) })
	keys := strings.NewReplacer("LOW", string(lowKey), "HIGH", string(highKey))
	call := func(kind callKind, pipeline string) limitedCall {
		return limitedCall{"Redis " + pipeline, kind, func() (any, error) {
			conn := connect()
			for command := range strings.SplitSeq(keys.Replace(pipeline), "; ") {
				words := strings.Fields(command)
				require.NoError(c.t, conn.Send(words[0], redis.Args{}.AddFlat(words[1:])...))
			}
			replies, err := redis.Values(conn.Do(""))
			require.NoError(c.t, err)
			if refusal, ok := replies[0].(redis.Error); ok && len(replies) == 1 {
				return nil, refusal
			}
			return replies, nil
		}}
	}
	return []limitedCall{
		call(onlyReads, "GET string"),
		call(onlyReads, "MGET string other"),
		call(onlyReads, "HGETALL LOW"),
		call(onlyReads, "MULTI; HGET LOW v; HGET HIGH v; EXEC"),
		call(onlyReads, "MULTI; GET string; TTL string; EXEC"),
		call(readsAndWrites, "MULTI; HSET LOW w 1; HGET LOW v; EXEC"),
		call(readsAndWrites, "MULTI; HSET LOW w 1; HGET HIGH v; EXEC"),
		call(readsAndWrites, "GETEX string PERSIST"),
		call(readsAndWrites, "SET string x NX GET"),
		call(readsAndWrites, "HGETEX LOW PERSIST FIELDS 1 v"),
		call(onlyReads, "EVAL return(redis.call('GET',KEYS[1])) 1 string"),
		call(readsAndWrites, "EVAL redis.call('HINCRBY',KEYS[1],'n',1);return(redis.call('HGET',KEYS[1],'v')) 1 LOW"),
		call(onlyWrites, "INCR number"),
		call(onlyWrites, "HDEL LOW w"),
		call(onlyReads, "SET a 1; GET string; SET b 1"), // the get has its own answer, whatever becomes of the others
	}
}

func (c caller) thriftCalls() []limitedCall {
	ctx, v := c.t.Context(), []byte("v")
	s := sync.OnceValue(func() *store.StoreClient {
		return thrifttest.Open(c.t, c.connect(), dialect.Dialect{Framed: true})
	})
	shown := &store.Check{SortKey: v, Kind: store.CheckKind_PRESENT, ReturnValue: new(true)}
	return []limitedCall{
		{"Thrift get", onlyReads, func() (any, error) { return s().Get(ctx, "temp", lowKey, v) }},
		{"Thrift multi_get", onlyReads, func() (any, error) { return s().MultiGet(ctx, "temp", lowKey, [][]byte{v}) }},
		{"Thrift range", onlyReads, func() (any, error) { return s().MultiGetRange(ctx, "temp", lowKey, &store.Range{}) }},
		{"Thrift check_and_set", showsTested, func() (any, error) {
			return s().CheckAndSet(ctx, "temp", lowKey, shown, &store.Item{SortKey: []byte("w"), Value: v}, nil)
		}},
	}
}

func (c caller) aerospikeCalls() []limitedCall {
	ctx, record := c.t.Context(), client.BinName("set", "k")
	call := func(name string, kind callKind, run func(*client.Bins) (any, error)) limitedCall {
		return limitedCall{"Aerospike " + name, kind, func() (any, error) {
			b, err := c.client.Table("test").Bins(ctx)
			require.NoError(c.t, err)
			answer, err := run(b)
			return answer, errors.Join(err, b.Close())
		}}
	}
	ops, plain := []bins.Op{client.BinAdd("n", 1), {Code: bins.OpRead, Name: "v"}}, client.BinWrite{}
	return []limitedCall{
		call("get", onlyReads, func(b *client.Bins) (any, error) { return b.Get(ctx, "set", record.Digest) }),
		call("add", onlyWrites, func(b *client.Bins) (any, error) { return b.Operate(ctx, record, ops[:1], plain) }),
		call("operate", readsAndWrites, func(b *client.Bins) (any, error) { return b.Operate(ctx, record, ops, plain) }),
		call("scan", onlyReads, func(b *client.Bins) (found any, _ error) {
			err := b.Scan(ctx, "set", 0, func(r *client.BinRecord) error {
				found = r
				return nil
			})
			return found, err
		}),
	}
}

func (c caller) oxiaCalls() []limitedCall {
	routing, err := toolapi.Of(c.client).QueryRouting(c.t.Context(), "default")
	require.NoError(c.t, err)
	cc, err := grpc.NewClient("passthrough:///"+c.Addr(c.Replicas()[0]),
		grpc.WithContextDialer(c.Dial), grpc.WithTransportCredentials(credentials.NewTLS(c.tls)))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { require.NoError(c.t, cc.Close()) })
	o, shard := oxia.NewOxiaClientClient(cc), new(int64(routing.AppID)<<16)
	gets := &oxia.ReadRequest{Shard: shard, Gets: []*oxia.GetRequest{{Key: "k", IncludeValue: true}}}
	scan := &oxia.RangeScanRequest{Shard: shard, StartInclusive: "a", EndExclusive: "z"}
	return []limitedCall{
		{"Oxia Read", onlyReads, func() (any, error) { return first(o.Read(c.t.Context(), gets)) }},
		{"Oxia RangeScan", onlyReads, func() (any, error) { return first(o.RangeScan(c.t.Context(), scan)) }},
	}
}
