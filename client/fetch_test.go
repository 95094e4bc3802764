package client_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

// lastPageBefore is a reply to Arion's scan: that of Pegasus, with the end slot as field 100.
func lastPageBefore(end int32, rows ...*rrdb.KeyValue) frame.Message {
	page := frame.AppendMessage(nil, &rrdb.ScanResponse{Kvs: rows, ContextID: -1})
	page = binary.BigEndian.AppendUint32(append(page[:len(page)-1], 8, 0, 100), uint32(end))
	return rawResult(append(page, 0))
}

// Arion's scan covers all partitions of a shard in one call, and says where it stopped.
func TestUnorderedScanGoesShardByShard(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for from, to := range map[uint16]int32{0: 0x6000, 0x6000: key.SlotCount, 0x8000: key.SlotCount} {
			answer(t, s, fakekv.Match{RPC: frame.RPCArionScan, Partition: 1 + int(key.PartitionAt(from, 8))}, func(q *rrdb.GetScannerRequest) frame.Message {
				end := min(to, q.GetEndSlot())
				row := &rrdb.KeyValue{Key: base.BlobOf(fmt.Appendf([]byte{0, 0}, "%x-%x", from, end)), Value: base.NewBlob()}
				return lastPageBefore(end, row)
			})
		}
		halves := must(s.tab.UnorderedScanners(t.Context(), 2, client.ScanOptions{}))
		require.Equal(t, []string{"0-6000", "6000-8000"}, collect(t, halves[0]))
		require.Equal(t, []string{"8000-10000"}, collect(t, halves[1]))
	})
}

func TestPegasusIsAskedForArionsScanOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, scanner := range must(s.tab.UnorderedScanners(t.Context(), 2, client.ScanOptions{})) {
			collect(t, scanner)
		}
		require.Equal(t, []int{1, 8}, []int{s.Count(frame.RPCArionScan), s.Count("GET_SCANNER")})
	})
}

// Each of these replies would make a scanner ask for the same page for ever, or deliver garbage.
func TestPagesThatLeadNowhere(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, tc := range []struct {
			reply frame.Message
			want  error
		}{
			{&rrdb.ScanResponse{Error: int32(code.StatusIncomplete)}, client.ErrIncomplete},
			{&rrdb.ScanResponse{Kvs: []*rrdb.KeyValue{{Key: base.BlobOf(b("\x00\x09h")), Value: base.NewBlob()}}}, client.ErrProtocol},
			{lastPageBefore(0x2000), client.ErrProtocol},
		} {
			rule := s.Script(fakekv.Match{RPC: frame.RPCArionScan}, 100, fakekv.Action{Reply: tc.reply})
			scanner := must(s.tab.UnorderedScanners(t.Context(), 1, client.ScanOptions{}))[0]
			require.ErrorIs(t, errOf(scanner.Next(t.Context())), tc.want)
			rule.Remove()
		}
	})
}

func TestWaitingCallersGetRowsInTheirOrder(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		want := fill(s.Cluster, "h", 5)
		s.Script(anyDataCall, 0, fakekv.Action{Delay: time.Millisecond})
		scanner := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{PageSize: 2})
		var waiting []*client.Deferred[client.Row]
		for range 7 {
			waiting = append(waiting, scanner.NextAsync())
		}
		waiting[1].Cancel()
		var got []string
		outcomes := must(client.Gather(waiting...).Wait(t.Context()))
		for _, o := range outcomes {
			got = append(got, string(o.Value.SortKey))
		}
		require.Equal(t, []string{want[0], "", want[1], want[2], want[3], want[4], ""}, got)
		require.ErrorIs(t, outcomes[1].Err, client.ErrCanceled)
		require.Equal(t, io.EOF, outcomes[6].Err)
	})
}

func TestScannerClosedWhileAPageIsOnItsWay(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		fill(s.Cluster, "h", 5)
		s.Script(fakekv.Match{RPC: "GET_SCANNER"}, 0, fakekv.Action{Delay: 10 * time.Millisecond})
		o := client.ScanOptions{PageSize: 2}
		for i, scanner := range []*client.Scanner{s.tab.Scan(b("h"), client.Range{}, o), must(s.tab.PartitionScanner(t.Context(), int(key.Hash(b("h"), nil)%8), o))} {
			d := scanner.NextPageAsync()
			synctest.Wait()
			require.NoError(t, scanner.Close())
			require.ErrorIs(t, errOf(d.Result()), client.ErrScannerClosed)
			time.Sleep(time.Second)
			require.Equal(t, []int{i + 1, 0, 0}, []int{s.Applied("GET_SCANNER"), s.Count("SCAN"), s.OpenScans()})
		}
		for _, index := range []int{-1, 8} {
			require.ErrorIs(t, errOf(s.tab.PartitionScanner(t.Context(), index, o)), client.ErrInvalidArgument)
		}
	})
}

func TestRowsOfLargePagesAreTheCallersUnlessReused(t *testing.T) {
	value := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, 70<<10) }
	simulate(t, func(t *testing.T, s *sim) {
		for i := range 6 {
			s.Put("temp", b("h"), []byte{byte(i)}, value(i))
		}
		kept := must(s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{PageSize: 1}).Next(t.Context()))
		reusing := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{PageSize: 1, Reuse: true})
		for i := range 6 {
			row := must(reusing.Next(t.Context()))
			synctest.Wait() // the next page has arrived, in other memory
			require.True(t, bytes.Equal(value(i), row.Value), "row %d", i)
		}
		require.True(t, bytes.Equal(value(0), kept.Value))
	})
}

func TestScannerClosedAsAFetchBeginsFreesTheServer(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		fill(s.Cluster, "h", 5)
		scanner := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{PageSize: 2, NoPrefetch: true})
		must(scanner.NextPage(t.Context()))
		require.Equal(t, 1, s.OpenScans())
		require.NoError(t, scanner.CloseAsAFetchBegins())
		synctest.Wait()
		require.Zero(t, s.OpenScans())
	})
}
