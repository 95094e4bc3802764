package wire

import (
	"context"
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

func createBins(t *testing.T, c *cluster.Cluster, name string) (*client.Table, *client.Bins) {
	conn := cluster.Connect(t, c.Metas())
	a := admin.New(conn)
	_, err := a.CreateTable(t.Context(), name, admin.CreateOptions{Replicas: 1, Envs: map[string]string{setting.ModelName: "bins", setting.Shards: "2"}})
	require.NoError(t, err)
	require.NoError(t, a.WaitReady(t.Context(), name))
	b, err := conn.Table(name).Bins(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { b.Close() })
	return conn.Table(name), b
}

// counters is a table, or a transaction on it.
type counters interface {
	Get(ctx context.Context, set string, digest []byte) (*client.BinRecord, error)
	Operate(context.Context, *client.BinRecord, []bins.Op, client.BinWrite) ([]bins.Op, error)
}

func countUp(in counters, name string) error {
	_, err := in.Operate(context.Background(), client.BinName("s", name), []bins.Op{client.BinAdd("n", 1)}, client.BinWrite{})
	return err
}

// requireCount takes 0 for a record that is absent.
func requireCount(t *testing.T, in counters, name string, want int64) {
	t.Helper()
	r, err := in.Get(t.Context(), "s", client.BinName("s", name).Digest)
	if want == 0 {
		require.ErrorIs(t, err, client.ErrNotFound)
		return
	}
	require.NoError(t, err)
	got, _ := r.Int("n")
	require.Equal(t, want, got)
}

func TestTransactionsOverRecords(t *testing.T) {
	skip.IfShort(t)
	c := cluster.Start(t, cluster.Options{Replicas: 2})
	_, b := createBins(t, c, "test")
	ctx := t.Context()
	begin := func() *client.BinTxn { return b.Begin(2 * time.Minute) }

	t.Run("writes are private until the commit", func(t *testing.T) {
		tx := begin()
		require.NoError(t, countUp(tx, "a"))
		requireCount(t, tx, "a", 1)
		requireCount(t, b, "a", 0)
		require.NoError(t, b.Scan(ctx, "", 0, func(*client.BinRecord) error { return client.ErrProtocol }), "a scan finds nothing")
		require.ErrorIs(t, countUp(b, "a"), client.ErrConflict)
		require.NoError(t, tx.Commit(ctx))
		require.Error(t, tx.Abort(ctx))
		requireCount(t, b, "a", 1)
	})
	t.Run("a stale read stops everything", func(t *testing.T) {
		tx := begin()
		requireCount(t, tx, "b", 0)
		require.NoError(t, countUp(b, "b"))
		_, err := tx.Get(ctx, "s", client.BinName("s", "b").Digest)
		require.ErrorIs(t, err, client.ErrConflict)
		require.ErrorIs(t, countUp(tx, "b"), client.ErrConflict)
		require.ErrorIs(t, tx.Commit(ctx), client.ErrConflict)
	})
	t.Run("no write skew", func(t *testing.T) {
		one, two := begin(), begin()
		requireCount(t, one, "c", 0)
		requireCount(t, two, "d", 0)
		require.NoError(t, countUp(one, "d"))
		require.NoError(t, countUp(two, "c"))
		require.ErrorIs(t, one.Commit(ctx), client.ErrConflict)
		require.NoError(t, two.Commit(ctx))
		requireCount(t, b, "d", 0)
	})
	t.Run("a record that came and went is a conflict, which Transact retries", func(t *testing.T) {
		runs := 0
		require.NoError(t, b.Transact(ctx, func(tx *client.BinTxn) error {
			requireCount(t, tx, "e", 0)
			if runs++; runs > 1 {
				return nil
			}
			require.NoError(t, countUp(b, "e"))
			remover := begin()
			_, err := remover.Operate(ctx, client.BinName("s", "e"), nil, client.BinWrite{Remove: true})
			require.NoError(t, err)
			requireCount(t, remover, "e", 0)
			return remover.Commit(ctx)
		}))
		require.Equal(t, 2, runs)
	})
	t.Run("servers finish what clients abandon", func(t *testing.T) {
		conn := DialAerospike(t, c.Addr("replica1"))
		open, committed, orphan := rawTxn{t, conn, 1}, rawTxn{t, conn, 2}, rawTxn{t, conn, 3}
		open.open("open")
		open.lock("open", rawTimeoutSec)
		committed.open("committed")
		committed.lock("committed", txn.MaxTimeoutSec) // found by way of the monitor
		committed.lock("unlisted", rawTimeoutSec)      // finds the monitor
		require.Equal(t, aerospike.OK, committed.commit())
		orphan.open("orphan")
		orphan.lock("orphan", rawTimeoutSec)
		orphan.deleteMonitor()
		for name, want := range map[string]int64{"open": 1, "committed": 2, "unlisted": 2, "orphan": 1} {
			c.Eventually("release of "+name, func() error { return countUp(b, name) })
			requireCount(t, b, name, want)
		}
		require.Equal(t, txn.Aborted, open.commit())
		require.Equal(t, txn.Committed, committed.commit())
		require.Equal(t, txn.Expired, orphan.commit())
	})
}

// rawTxn is a transaction that can stop after any message.
type rawTxn struct {
	t    *testing.T
	conn *Aerospike
	id   uint64
}

const rawTimeoutSec = 4

func (x rawTxn) write(set string, digest []byte, in aerospike.Txn, ttl uint32, ops ...bins.Op) uint8 {
	m := aerospike.Message{Info2: aerospike.Info2Write, TTL: ttl, OpCount: uint16(len(ops)), FieldCount: 3, Fields: recordFields("test", set, digest)}
	m.AddTxn(in)
	for _, op := range ops {
		m.Ops = aerospike.AppendOp(m.Ops, op.Code, op.Particle, op.Name, op.Value)
	}
	x.conn.Send(m.Frame())
	_, body := x.conn.Receive()
	answer, _, err := aerospike.ParseMessage(body)
	require.NoError(x.t, err)
	return answer.Result
}

func (x rawTxn) monitor(ops ...bins.Op) uint8 {
	return x.write(aerospike.MonitorSet, aerospike.MonitorDigest(x.id), aerospike.Txn{}, rawTimeoutSec, ops...)
}

func (x rawTxn) open(name string) {
	// Append to an ordered list, unique, without failing, as Aerospike's clients do.
	add := "\x94\x01\xb5\x04" + string(client.BinName("s", name).Digest) + "\x01\x0d"
	require.Equal(x.t, aerospike.OK, x.monitor(
		bins.Op{Code: bins.OpWrite, Particle: bins.ParticleInteger, Name: "id", Value: binary.BigEndian.AppendUint64(nil, x.id)},
		bins.Op{Code: bins.OpCDTModify, Particle: bins.ParticleBytes, Name: "keyds", Value: []byte(add)},
	))
}

func (x rawTxn) lock(name string, seconds uint32) {
	in := aerospike.Txn{ID: x.id, Deadline: uint32(time.Now().Unix()-aerospike.ExpiryEpochUnix) + seconds}
	require.Equal(x.t, aerospike.OK, x.write("s", client.BinName("s", name).Digest, in, 0, client.BinAdd("n", 1)))
}

func (x rawTxn) deleteMonitor() {
	m := aerospike.Message{Info2: aerospike.Info2Write | aerospike.Info2Delete, FieldCount: 3}
	fields := recordFields("test", aerospike.MonitorSet, aerospike.MonitorDigest(x.id))
	require.Equal(x.t, aerospike.OK, x.conn.Call(m, fields, nil)[0].Result)
}

func (x rawTxn) commit() uint8 {
	return x.monitor(bins.Op{Code: bins.OpWrite, Particle: bins.ParticleBool, Name: "fwd", Value: []byte{1}})
}
