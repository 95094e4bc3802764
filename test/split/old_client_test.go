package split

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/test/cluster"
)

// oldClient does what the oldest clients do and nothing more: it asks for routing
// once, and again only when a server's error tells that it is stale.
type oldClient struct {
	cluster *cluster.Cluster
	routing *admin.QueryCfgResponse
	conns   map[string]net.Conn
	queries int
}

func (c *oldClient) call(addr string, h frame.Header, arg, result frame.Message) (string, error) {
	conn := c.conns[addr]
	if conn == nil {
		var err error
		if conn, err = c.cluster.Dial(context.Background(), addr); err != nil {
			return "", err
		}
		c.conns[addr] = conn
	}
	name, err := exchange(conn, h, arg, result)
	if err != nil {
		conn.Close()
		delete(c.conns, addr)
	}
	return name, err
}

func exchange(conn net.Conn, h frame.Header, arg, result frame.Message) (string, error) {
	if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		return "", err
	}
	if _, err := conn.Write(frame.AppendRequest(nil, &h, arg)); err != nil {
		return "", err
	}
	var b []byte
	for {
		n, need, err := frame.ReplySize(h.Proto, b)
		if err != nil {
			return "", err
		}
		if n > 0 {
			need = n
		}
		if n > 0 && len(b) >= n {
			break
		}
		more := make([]byte, need-len(b))
		if _, err := io.ReadFull(conn, more); err != nil {
			return "", err
		}
		b = append(b, more...)
	}
	reply, body, err := frame.ParseReply(h.Proto, b)
	if err != nil || reply.Error != code.OK.String() {
		return reply.Error, err
	}
	return reply.Error, frame.Decode(body, result)
}

func (c *oldClient) query() error {
	c.queries++
	r := admin.NewQueryCfgResponse()
	name, err := c.call(c.cluster.Metas()[0], frame.Header{Proto: frame.ProtoTHFT0, Name: "RPC_CM_QUERY_PARTITION_CONFIG_BY_INDEX", Seq: 1},
		&admin.QueryCfgRequest{AppName: "t", PartitionIndices: []int32{}}, r)
	if err != nil || r.Err.Code() != code.OK {
		return fmt.Errorf("query: %s %v %w", name, r.Err, err)
	}
	c.routing = r
	return nil
}

// incr adds one. unknown means that it may have been carried out or not.
func (c *oldClient) incr(name string) (ok, unknown bool) {
	hash := key.Hash([]byte(name), nil)
	index := key.PartitionIndex(hash, c.routing.PartitionCount)
	if c.routing.Partitions[index].Ballot < 0 {
		index -= c.routing.PartitionCount / 2
	}
	p := c.routing.Partitions[index]
	if p.Primary.IsZero() {
		_ = c.query()
		return false, false
	}
	res := rrdb.NewIncrResponse()
	h := frame.Header{Proto: frame.ProtoTHFT0, Name: frame.RPCIncr, Seq: 2, AppID: c.routing.AppID, PartitionIndex: index, PartitionHash: hash}
	answer, err := c.call(p.Primary.String(), h, &rrdb.IncrRequest{Key: base.BlobOf(key.Append(nil, []byte(name), []byte("n"))), Increment: 1}, res)
	switch {
	case err != nil:
		_ = c.query()
		return false, true
	case answer == "ERR_OK":
		return res.Error == 0, false
	case answer == "ERR_TIMEOUT":
		return false, true
	}
	_ = c.query() // it re-queries on whatever else there is
	return false, false
}

var rounds = flag.Int("split.rounds", 2, "how often TestOldClients splits all shards and doubles the partitions; 6 makes 252 splits")

// TestOldClients: clients that only ask again when told so count through
// splits and doublings, each acknowledged increment once.
func TestOldClients(t *testing.T) {
	c := cluster.Start(t, cluster.Options{})
	f := setUp(t, c, 4)
	keys := names("n", 24)
	acked, maybe := make([]atomic.Int64, len(keys)), make([]atomic.Int64, len(keys))
	var stop atomic.Bool
	var total atomic.Int64
	var wg sync.WaitGroup
	for w := range 4 {
		wg.Add(1)
		go func() {
			defer wg.Done()
			old := &oldClient{cluster: c, conns: map[string]net.Conn{}}
			for old.query() != nil {
			}
			for i := w; !stop.Load(); i += 5 {
				ok, unknown := old.incr(keys[i%len(keys)])
				switch {
				case ok:
					acked[i%len(keys)].Add(1)
					total.Add(1)
				case unknown:
					maybe[i%len(keys)].Add(1)
				default:
					time.Sleep(10 * time.Millisecond) // as their callers do
				}
			}
			for _, conn := range old.conns {
				conn.Close()
			}
			t.Logf("client %d asked for routing %d times, at the end for %d partitions", w, old.queries, old.routing.PartitionCount)
		}()
	}
	for i := range *rounds {
		f.eventually("increments", func() error { return atLeast(&total, int64(2000*(i+1))) })
		f.split()
		require.NoError(t, f.admin.DoublePartitions(f.ctx, "t", partitions<<(i+1)))
		f.done(8 << i)
	}
	before := total.Load()
	f.eventually("increments after the splits", func() error { return atLeast(&total, before+2000) })
	stop.Store(true)
	wg.Wait()
	for i, k := range keys {
		v, err := f.table.Get(f.ctx, []byte(k), []byte("n"))
		require.NoError(t, err)
		var n int64
		_, err = fmt.Sscan(string(v), &n)
		require.NoError(t, err)
		require.GreaterOrEqual(t, n, acked[i].Load(), k)
		require.LessOrEqual(t, n, acked[i].Load()+maybe[i].Load(), k)
	}
}

func atLeast(n *atomic.Int64, want int64) error {
	if have := n.Load(); have < want {
		return fmt.Errorf("%d of %d", have, want)
	}
	return nil
}

// TestSplitGoesUnnoticed: a client that never asks for routing again is served through a
// split, and the scan that it has open goes on in the child.
func TestSplitGoesUnnoticed(t *testing.T) {
	c := cluster.Start(t, cluster.Options{})
	f := setUpCopies(t, c, 1, 1) // no other replica can be elected on a busy machine
	old := &oldClient{cluster: c, conns: map[string]net.Conn{}}
	require.NoError(t, old.query())
	const last = partitions - 1 // has the highest slots
	moving := slices.DeleteFunc(names("k", 400), func(n string) bool { return key.PartitionIndex(key.Hash([]byte(n), nil), partitions) != last })
	f.put(moving...)
	var seen int
	scan := func(name string, arg frame.Message) int64 {
		res := rrdb.NewScanResponse()
		answer, err := old.call(old.routing.Partitions[last].Primary.String(),
			frame.Header{Proto: frame.ProtoTHFT0, Name: name, Seq: 3, AppID: old.routing.AppID, PartitionIndex: last}, arg, res)
		require.NoError(t, err)
		require.Equal(t, "ERR_OK", answer)
		require.Zero(t, res.Error)
		seen += len(res.Kvs)
		return res.ContextID
	}
	open := scan(frame.RPCGetScanner, &rrdb.GetScannerRequest{
		StartKey: base.BlobOf([]byte{0, 0}), StartInclusive: true, StopKey: base.BlobOf([]byte{0xff, 0xff}), BatchSize: 1,
		HashKeyFilterPattern: base.BlobOf(nil), SortKeyFilterPattern: base.BlobOf(nil),
	})
	require.Positive(t, open)

	counter := names("n", 400)[slices.IndexFunc(names("n", 400), func(n string) bool { return key.PartitionIndex(key.Hash([]byte(n), nil), partitions) == 1 })]
	var stop atomic.Bool
	var wg sync.WaitGroup
	added := 0
	wg.Go(func() {
		var waited time.Duration
		for !stop.Load() {
			began := time.Now()
			ok, _ := old.incr(counter)
			if waited = max(waited, time.Since(began)); ok {
				added++
			} else if waited < shard.HandoverTime/2 { // else the machine is too slow to tell
				t.Error("a write to the half that moves was refused without waiting for it")
				return
			}
		}
	})
	f.split()
	f.done(2)
	stop.Store(true)
	wg.Wait()
	total, err := f.table.Get(f.ctx, []byte(counter), []byte("n"))
	require.NoError(t, err)
	require.Equal(t, fmt.Sprint(added), string(total))
	for open > 0 {
		open = scan(frame.RPCScan, &rrdb.ScanRequest{ContextID: open})
	}
	require.Equal(t, len(moving), seen)
}
