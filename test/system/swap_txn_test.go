package system

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/test/seed"
)

// The requests of an Aerospike transaction that writes two records, in order.
const (
	openMonitor = iota
	writeFirst
	extendMonitor
	writeSecond
	commitMonitor
	rollFirst
	rollSecond
	closeMonitor
	txnRequests
)

// wanderingTxn is a transaction whose requests reach either of two tables. Like Aerospike's clients, it stops at the
// first error.
type wanderingTxn struct {
	aerospike.Txn
	tables    int // bit i is set if request i is sent while the name belongs to the second table
	succeeded int // number of requests
}

func (x *wanderingTxn) digest(record int) []byte {
	return client.BinName("s", fmt.Sprint(x.ID, "/", record)).Digest
}

// next returns the transaction's next request.
func (x *wanderingTxn) next() *aerospike.Message {
	m := &aerospike.Message{Info2: aerospike.Info2Write, Timeout: 5000}
	op := func(code, particle byte, bin string, value []byte) {
		m.Ops, m.OpCount = aerospike.AppendOp(m.Ops, code, particle, bin, value), m.OpCount+1
	}
	set, digest := aerospike.MonitorSet, aerospike.MonitorDigest(x.ID)
	switch step := x.succeeded; step {
	case openMonitor, extendMonitor:
		m.TTL = txn.MaxTimeoutSec
		if step == openMonitor {
			op(bins.OpWrite, bins.ParticleInteger, aerospike.MonitorBinID, binary.BigEndian.AppendUint64(nil, x.ID))
		}
		appendBlob := append([]byte("\x92\x01\xb5\x04"), x.digest(step/2)...)
		op(bins.OpCDTModify, bins.ParticleBytes, aerospike.MonitorBinDigests, appendBlob)
	case writeFirst, writeSecond:
		set, digest = "s", x.digest(step/2)
		op(bins.OpWrite, bins.ParticleString, "bin", []byte("value"))
		m.AddTxn(x.Txn)
	case commitMonitor:
		op(bins.OpWrite, bins.ParticleBool, aerospike.MonitorBinCommit, []byte{1})
	case rollFirst, rollSecond:
		set, digest = "s", x.digest(step-rollFirst)
		m.Info4 = aerospike.Info4RollForward
		m.AddTxn(aerospike.Txn{ID: x.ID})
	case closeMonitor:
		m.Info2 |= aerospike.Info2Delete
	}
	m.AddField(aerospike.FieldNamespace, []byte("users"))
	m.AddField(aerospike.FieldSet, []byte(set))
	m.AddField(aerospike.FieldDigest, digest)
	return m
}

// advance sends the next request.
func (x *wanderingTxn) advance(t *testing.T, nc net.Conn) {
	_, err := nc.Write(x.next().Frame())
	require.NoError(t, err)
	header := make([]byte, aerospike.FrameHeaderLen)
	_, err = io.ReadFull(nc, header)
	require.NoError(t, err)
	body := make([]byte, binary.BigEndian.Uint32(header[4:]))
	_, err = io.ReadFull(nc, body)
	require.NoError(t, err)
	reply, _, err := aerospike.ParseMessage(body)
	require.NoError(t, err)
	if reply.Result != aerospike.OK {
		require.Equal(t, txn.Expired, reply.Result, "request %d with the tables %08b", x.succeeded, x.tables)
		return
	}
	if told, _ := reply.Fields.Txn(); x.succeeded == openMonitor {
		x.Deadline = told.Deadline
	}
	x.succeeded++
}

// storedIn returns the number of the transaction's records in a table.
func (x *wanderingTxn) storedIn(t *testing.T, table *client.Bins) (count int) {
	for record := range 2 {
		if _, err := table.Get(t.Context(), "s", x.digest(record)); !errors.Is(err, client.ErrNotFound) {
			require.NoError(t, err)
			count++
		}
	}
	return count
}

// Servers learn of a swap at different times, so each request of a transaction can reach either table. The test
// produces every such sequence by exchanging the names back and forth.
func TestAerospikeTransactionIsWholeInOneTable(t *testing.T) {
	for name, exchange := range map[string][]string{
		"swap":   {"table swap users other"},
		"rename": {"table rename users spare", "table rename other users", "table rename spare other"},
	} {
		t.Run(name, func(t *testing.T) {
			random := seed.Rand(t)
			run(t, func(t *testing.T, s scene) {
				s.shell("table create users --model bins -r 1 -e storage.shards=2")
				s.shell("table create other --model bins -r 1 -e storage.shards=2")
				var servers []net.Conn
				for _, server := range s.Replicas() {
					nc, err := s.Dial(t.Context(), s.Addr(server))
					require.NoError(t, err)
					defer nc.Close()
					servers = append(servers, nc)
				}
				all := make([]wanderingTxn, 2<<txnRequests)
				for i := range all {
					all[i].ID, all[i].tables = uint64(i+1), i/2
				}
				for step := range txnRequests {
					for table := range 2 {
						for i := range all {
							if x := &all[i]; x.succeeded == step && x.tables>>step&1 == table {
								x.advance(t, servers[random.IntN(len(servers))])
							}
						}
						for _, command := range exchange {
							s.shell(command)
						}
						time.Sleep(4 * time.Second) // until the servers without a replica know the names too
					}
				}
				time.Sleep(2 * txn.MaxTimeoutSec * time.Second) // the servers finish the abandoned transactions
				s.requireWhole(all)
			})
		})
	}
}

// requireWhole checks that a committed transaction is in the table of its monitor, and that nothing else is stored.
func (s scene) requireWhole(all []wanderingTxn) {
	for i, name := range []string{"users", "other"} {
		table, err := s.Connect().Table(name).Bins(s.t.Context())
		require.NoError(s.t, err)
		for _, x := range all {
			want := 0
			if x.succeeded > commitMonitor && x.tables&1 == i {
				want = 2
			}
			assert.Equal(s.t, want, x.storedIn(s.t, table), "records in %s with the tables %08b", name, x.tables)
			if x.tables == i*(1<<txnRequests-1) {
				assert.Equal(s.t, txnRequests, x.succeeded, "all requests reach %s", name)
			}
		}
		require.NoError(s.t, table.Close())
	}
}
