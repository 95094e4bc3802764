package live

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

// aerospikeEnds plays both ends of a copy: scans read its records, batches are noted as written.
// There is one record in each of the first partitions; the copy has done all others before.
type aerospikeEnds struct {
	mu      sync.Mutex
	info    map[string]string  // answers by command; others are noted in defined, and answered ok
	sets    []string           // of the record of each partition
	results map[int]uint8      // of writes, by partition
	moving  bool               // the next scan finds a partition gone
	scans   []aerospike.Fields // of each scan request
	written []int
	defined []string
	refused []string
}

func digestIn(partition int) []byte {
	return append([]byte{byte(partition), 0}, "eighteen more byte"...)
}

func startAerospikeCopy(t *testing.T, e *aerospikeEnds) *Aerospike {
	e.info = map[string]string{"peers-clear-std": "1,3000,[]", "replicas": "shop:0,1,/w=="}
	l := e.listen(t, nil)
	fake := fakekv.Start(t, fakekv.Options{Nodes: 1})
	fake.CreateTable("to", 1)
	c, err := client.Open(t.Context(), fake.Metas(), client.WithDialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr == fake.Node(0).Addr() {
			addr = l.Addr().String()
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}))
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	a := &Aerospike{From: AerospikeCluster{Seed: l.Addr().String(), Namespace: "shop"}, To: c.Table("to"),
		Keep: func([]uint16) error { return nil }, Copied: func(int) {}, Refused: func(what string, _ error) { e.refused = append(e.refused, what) }}
	for p := len(e.sets); p < aerospike.Partitions; p++ {
		a.Done = append(a.Done, uint16(p))
	}
	return a
}

// listen serves on a new port, with TLS if there is a configuration.
func (e *aerospikeEnds) listen(t *testing.T, secure *tls.Config) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	if secure != nil {
		l = tls.NewListener(l, secure)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go e.serve(conn)
		}
	}()
	return l
}

func (e *aerospikeEnds) serve(conn net.Conn) {
	defer conn.Close()
	for header := make([]byte, aerospike.FrameHeaderLen); ; {
		if _, err := io.ReadFull(conn, header); err != nil {
			return
		}
		kind, n, err := aerospike.ParseFrame(header)
		if err != nil {
			return
		}
		body, _ := io.ReadAll(io.LimitReader(conn, int64(n)))
		out := append(aerospike.AppendFrameHeader(nil, kind), e.answer(kind, body)...)
		aerospike.EndFrame(out, 0)
		_, _ = conn.Write(out)
	}
}

func (e *aerospikeEnds) answer(kind aerospike.Type, body []byte) (out []byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if command := strings.TrimSpace(string(body)); kind == aerospike.TypeInfo {
		if e.info[command] == "" {
			e.defined = append(e.defined, command)
		}
		return []byte(command + "\t" + cmp.Or(e.info[command], "ok") + "\n")
	}
	q, _, _ := aerospike.ParseMessage(body)
	if len(q.Fields.Get(aerospike.FieldPartitions)) > 0 {
		e.scans = append(e.scans, q.Fields)
	}
	for p := range slices.Chunk(q.Fields.Get(aerospike.FieldPartitions), 2) {
		m := aerospike.Message{}
		m.AddField(aerospike.FieldDigest, digestIn(int(p[0])))
		m.AddField(aerospike.FieldSet, []byte(e.sets[p[0]]))
		if e.moving {
			m, e.moving = aerospike.Message{Result: aerospike.Unavailable, Info3: aerospike.Info3PartitionDone}, false
		}
		out = append(m.AppendHeader(out), m.Fields...)
	}
	row := uint32(0)
	for p := range e.sets {
		if bytes.Contains(body, digestIn(p)) {
			out = (&aerospike.Message{Result: e.results[p], Timeout: row}).AppendHeader(out)
			e.written, row = append(e.written, p), row+1
		}
	}
	return (&aerospike.Message{Info3: aerospike.Info3Last}).AppendHeader(out)
}

func TestRefusedRecordIsReadAgainByTheNextRun(t *testing.T) {
	e := &aerospikeEnds{sets: []string{"users", aerospike.MonitorSet, "large", "users"}, results: map[int]uint8{2: aerospike.TooBig}}
	a, copied := startAerospikeCopy(t, e), 0
	a.Copied = func(n int) { copied += n }
	require.NoError(t, a.Records(t.Context()))
	require.Equal(t, 2, copied)
	require.Equal(t, []string{fmt.Sprintf(`record %x of set "large"`, digestIn(2))}, e.refused)

	e.results = nil
	require.NoError(t, a.Records(t.Context()))
	require.Equal(t, []int{0, 2, 3, 2}, e.written)
	require.Len(t, a.Done, aerospike.Partitions)
}

func TestFailedWriteLeavesItsPartitionOpen(t *testing.T) {
	a := startAerospikeCopy(t, &aerospikeEnds{sets: []string{"a", "b"}, results: map[int]uint8{1: aerospike.OutOfSpace}})
	require.ErrorIs(t, a.Records(t.Context()), client.ErrDiskFull)
	require.False(t, slices.Contains(a.Done, 1))
}

func TestPartitionThatMovesIsReadAgain(t *testing.T) {
	skip.IfShort(t)
	e := &aerospikeEnds{sets: []string{"a", "b"}, moving: true}
	require.NoError(t, startAerospikeCopy(t, e).Records(t.Context()))
	require.Equal(t, []int{0, 1}, e.written)
}

func TestPartitionWithoutAMasterIsNotSkipped(t *testing.T) {
	a := startAerospikeCopy(t, new(aerospikeEnds))
	a.pending[8] = true // the node has 0 to 7
	require.ErrorContains(t, a.round(t.Context()), "partition 8")
}

func TestDefinitionsAreCopied(t *testing.T) {
	e := new(aerospikeEnds)
	a := startAerospikeCopy(t, e)
	a.Set = "users"
	maps.Copy(e.info, map[string]string{
		"sindex-list:b64=true":                     "ns=shop:set=users:indexname=mine;ns=shop:set=NULL:indexname=odd;ns=shop:set=orders:indexname=x;ns=other:indexname=y;",
		"sindex-create:namespace=to;indexname=odd": "FAIL:4:no bin",
		"udf-list":               "filename=m.lua,hash=1,type=LUA;",
		"udf-get:filename=m.lua": "type=LUA;content=eA==;",
	})
	for _, step := range []func(context.Context) (int, error){a.Indexes, a.Scripts} {
		n, err := step(t.Context())
		require.NoError(t, err)
		require.Equal(t, 1, n)
	}
	require.Equal(t, []string{"sindex-create:namespace=to;set=users;indexname=mine", "udf-put:filename=m.lua;content=eA==;content-len=4;udf-type=LUA;"}, e.defined)
	require.Equal(t, []string{"index odd"}, e.refused)

	e.info["udf-list"] = "ERROR:81:role violation"
	_, err := a.Scripts(t.Context())
	require.ErrorContains(t, err, "role violation", "a refusal is no empty list")
}

func TestSelectionAndRateReachTheSource(t *testing.T) {
	request := func(choose func(*Aerospike)) aerospike.Fields {
		e := &aerospikeEnds{sets: []string{"users"}}
		a := startAerospikeCopy(t, e)
		choose(a)
		require.NoError(t, a.Records(t.Context()))
		return e.scans[0]
	}
	all := request(func(*Aerospike) {})
	require.Equal(t, "shop", string(all.Get(aerospike.FieldNamespace)))
	require.Empty(t, all.Get(aerospike.FieldFilter))
	require.Empty(t, all.Get(aerospike.FieldRecordsPerSec))

	some := request(func(a *Aerospike) { a.Set, a.Since = "users", time.Unix(1, 0) })
	require.Equal(t, "users", string(some.Get(aerospike.FieldSet)))
	require.Equal(t, "\x93\x04\x91\x42\xd3\x00\x00\x00\x00\x3b\x9a\xca\x00", string(some.Get(aerospike.FieldFilter)), "last update >= 1e9 ns")

	// The scans share the rate. A share of 0 would mean no limit.
	for rate, share := range map[int]byte{1: 1, 25 * scansAtOnce: 25} {
		require.Equal(t, []byte{0, 0, 0, share}, request(func(a *Aerospike) { a.PerSecond = rate }).Get(aerospike.FieldRecordsPerSec))
	}
}

func TestCheckpointFollowsTheWrites(t *testing.T) {
	e := &aerospikeEnds{sets: []string{"a", "b"}}
	a := startAerospikeCopy(t, e)
	a.Keep = func(done []uint16) error {
		assert.Equal(t, []int{0, 1}, e.written)
		assert.Len(t, done, aerospike.Partitions)
		return io.ErrShortWrite
	}
	require.ErrorIs(t, a.Records(t.Context()), io.ErrShortWrite)
}

func TestRestorerWritesAtItsBounds(t *testing.T) {
	for name, tc := range map[string]struct{ records, size int }{"count": {restoreRecords, 1}, "bytes": {4, restoreBytes / 4}} {
		var batches []int
		w := restorer{Aerospike: &Aerospike{Copied: func(n int) { batches = append(batches, n) }}, to: new(client.Bins)}
		// A record that has expired is not sent, so no connection is needed.
		r := &client.BinRecord{Digest: digestIn(0), Expires: time.Unix(1, 0), Bins: []bins.Op{{Value: make([]byte, tc.size)}}}
		for range 3*tc.records - 1 {
			require.NoError(t, w.add(t.Context(), r))
		}
		require.Equal(t, []int{tc.records, tc.records}, batches, name)
		require.ErrorIs(t, w.add(t.Context(), new(client.BinRecord)), client.ErrProtocol)
	}
}
