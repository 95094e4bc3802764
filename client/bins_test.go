package client_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/memnet"
)

type message = aerospike.Message

// binServer speaks Aerospike's protocol on pipes. A test sets its fields between calls.
type binServer struct {
	// answer gives the answers to a message; nil ends the connection, an empty list is silence.
	answer func(message) []message
	infos  []string
	dials  int
}

func withBins(t *testing.T, test func(*testing.T, *binServer, *client.Bins)) {
	memnet.Run(t, func(t *testing.T, _ *memnet.Network) {
		s := new(binServer)
		table := must(client.AerospikeNode{Namespace: "test", Dial: s.dial}.Bins(t.Context()))
		defer table.Close()
		test(t, s, table)
	})
}

func (s *binServer) always(answers ...message) {
	synctest.Wait()
	s.answer = func(message) []message { return answers }
}

func (s *binServer) dial(context.Context, string) (net.Conn, error) {
	s.dials++
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		for buf := make([]byte, 16<<10); ; { // one write to a pipe is one read
			n, err := far.Read(buf)
			if err != nil || !s.serve(far, aerospike.Type(buf[1]), bytes.Clone(buf[aerospike.FrameHeaderLen:n])) {
				return
			}
		}
	}()
	return near, nil
}

func (s *binServer) serve(w io.Writer, kind aerospike.Type, body []byte) (more bool) {
	out := aerospike.AppendFrameHeader(nil, kind)
	switch kind {
	case aerospike.TypeMessage:
		m, _, _ := aerospike.ParseMessage(body)
		answers := s.answer(m)
		for _, a := range answers {
			_, _ = w.Write(a.Frame())
		}
		return answers != nil
	default:
		s.infos = append(s.infos, string(bytes.TrimSpace(body)))
		out = fmt.Appendf(out, "%s\tok\n", bytes.TrimSpace(body))
	}
	aerospike.EndFrame(out, 0)
	_, err := w.Write(out)
	return err == nil
}

// rowsOf undoes aerospike.Batch.
func rowsOf(m message) (rows []aerospike.Row) {
	be := binary.BigEndian
	for rest := m.Fields.Get(aerospike.FieldBatch)[5:]; len(rest) > 0; {
		r := aerospike.Row{Index: be.Uint32(rest), Digest: rest[4:24], Message: message{Info3: rest[27], Info4: rest[28], TTL: be.Uint32(rest[31:])}}
		r.Fields, r.Ops, rest, _ = aerospike.ParseParts(rest[39:], be.Uint16(rest[35:]), be.Uint16(rest[37:]))
		rows = append(rows, r)
	}
	return rows
}

var (
	ada, bob   = client.BinName("people", "ada"), client.BinName("people", "bob")
	addOne     = []bins.Op{client.BinAdd("n", 1)}
	lastAnswer = message{Info3: aerospike.Info3Last}
)

func TestBinsFindALivingServer(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx := t.Context()
		s.Node(0).Stop()
		s.Node(1).Stop()
		table := must(s.tab.Bins(ctx))
		must(table.Operate(ctx, ada, addOne, client.BinWrite{}))
		s.Node(2).Stop()
		require.ErrorIs(t, errOf(table.Get(ctx, ada.Set, ada.Digest)), client.ErrUnavailable)
		require.NoError(t, s.Node(0).Start())
		n, _ := must(table.Get(ctx, ada.Set, ada.Digest)).Int("n")
		require.EqualValues(t, 1, n)
		require.NoError(t, table.Close())
		require.ErrorIs(t, errOf(table.Get(ctx, ada.Set, ada.Digest)), client.ErrClosed)
		require.ErrorIs(t, errOf(s.tab.Client().Table("none").Bins(ctx)), client.ErrTableNotFound)
	})
}

func TestBinsTTL(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		for ttl, want := range map[time.Duration]uint32{0: 0, -1: kv.TTLNever, time.Millisecond: 1, time.Second: 1, math.MaxInt64: math.MaxInt32} {
			s.answer = func(m message) []message {
				assert.Equal(t, want, m.TTL, ttl)
				return []message{{}}
			}
			must(table.Operate(t.Context(), ada, addOne, client.BinWrite{TTL: ttl}))
		}
	})
}

func TestBinsRefusals(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		for result, want := range map[uint8]error{
			aerospike.WrongGeneration: client.ErrVersion, aerospike.BinName: client.ErrInvalidArgument,
			aerospike.KeyBusy: client.ErrBusy, aerospike.QuotaExceeded: client.ErrBusy,
			aerospike.UnknownNamespace: client.ErrTableNotFound, aerospike.NotAllowListed: client.ErrDenied,
		} {
			s.always(message{Result: result})
			_, err := table.Operate(t.Context(), ada, addOne, client.BinWrite{})
			assert.ErrorIs(t, err, want)
			assert.False(t, client.IsUnknownOutcome(err), "%v", err)
		}
		require.Equal(t, 1, s.dials, "a refusal keeps the connection")

		s.always(message{Result: aerospike.Timeout})
		for range 2 {
			_, err := table.Operate(t.Context(), ada, addOne, client.BinWrite{})
			assert.ErrorIs(t, err, client.ErrTimeout)
			assert.True(t, client.IsUnknownOutcome(err), "%v", err)
		}
		require.Equal(t, 2, s.dials, "a server that reaches no leader is left")
	})
}

func TestBinsWithoutAnAnswer(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		for want, answers := range map[error][]message{client.ErrUnavailable: nil, client.ErrTimeout: {}, client.ErrProtocol: {{FieldCount: 3}}} {
			s.always(answers...)
			for op, writes := range map[byte]bool{bins.OpAdd: true, bins.OpRead: false, bins.OpCDTModify: true, bins.OpCDTRead: false} {
				_, err := table.Operate(t.Context(), ada, []bins.Op{{Code: op, Name: "n"}}, client.BinWrite{})
				assert.ErrorIs(t, err, want)
				assert.Equal(t, writes, client.IsUnknownOutcome(err), "operation %d: %v", op, err)
				synctest.Wait()
			}
		}
	})
}

func TestBinsCancel(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		s.always([]message{}...)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		for _, sent := range []bool{true, false} {
			_, err := table.Operate(ctx, ada, addOne, client.BinWrite{})
			require.ErrorIs(t, err, client.ErrCanceled)
			require.Equal(t, sent, client.IsUnknownOutcome(err))
		}
	})
}

func TestRestOfAScanIsNotTakenForTheNextAnswer(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		s.always(message{Generation: 1}, message{Generation: 2}, lastAnswer)
		require.ErrorIs(t, table.Scan(t.Context(), "", 0, func(*client.BinRecord) error { return io.ErrShortWrite }), io.ErrShortWrite)
		s.always(message{Generation: 7, TTL: 60})
		r := must(table.Get(t.Context(), ada.Set, ada.Digest))
		require.EqualValues(t, 7, r.Generation)
		require.Equal(t, time.Date(2010, 1, 1, 0, 1, 0, 0, time.UTC), r.Expires.UTC())
	})
}

func TestScanWithAMissingPartitionFails(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		const done = aerospike.Info3PartitionDone
		s.always(message{Info3: done, Result: aerospike.Unavailable}, message{}, message{Info3: done}, lastAnswer)
		records := 0
		require.ErrorIs(t, table.Scan(t.Context(), "people", 5, func(*client.BinRecord) error { records++; return nil }), client.ErrUnavailable)
		require.Equal(t, 1, records)
	})
}

func TestRestore(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		records := []*client.BinRecord{
			{Digest: ada.Digest, Expires: time.Now(), Bins: addOne},
			{Digest: ada.Digest, Expires: time.Now().Add(time.Minute), Generation: 9, Bins: addOne},
			{Digest: bob.Digest, Bins: addOne},
		}
		time.Sleep(300 * time.Millisecond)
		var rows []aerospike.Row
		s.answer = func(m message) []message {
			rows = rowsOf(m)
			return []message{{Timeout: 2, Result: aerospike.TooBig}, {Timeout: 1}, lastAnswer}
		}
		refused := must(table.Restore(t.Context(), records))
		require.Len(t, refused, 1)
		require.ErrorIs(t, refused[2], client.ErrTooLarge)
		require.Len(t, rows, 2, "one has expired")
		require.Equal(t, []uint32{60, kv.TTLNever, 9}, []uint32{rows[0].TTL, rows[1].TTL, rows[0].Fields.Uint32(aerospike.FieldGeneration)})

		// A row without an answer, one with two, and an answer without a row.
		for _, second := range [][]message{nil, {{Timeout: 1}}, {{Timeout: 99, Result: aerospike.TooBig}}} {
			s.always(slices.Concat([]message{{Timeout: 1}}, second, []message{lastAnswer})...)
			_, err := table.Restore(t.Context(), records)
			require.ErrorIs(t, err, client.ErrProtocol)
			require.True(t, client.IsUnknownOutcome(err))
		}
	})
}

func TestTruncateNamesExactlyOneSet(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		for _, set := range []string{";", "people;old", "people\nx"} {
			assert.ErrorIs(t, table.Truncate(t.Context(), set, time.Time{}), client.ErrInvalidArgument)
		}
		require.NoError(t, table.Truncate(t.Context(), "people", time.Unix(1_700_000_000, 0)))
		require.NoError(t, table.Truncate(t.Context(), "", time.Unix(2, 0)))
		require.Equal(t, []string{
			"truncate:namespace=test;set=people;lut=1699999999999999999", "truncate-namespace:namespace=test;lut=1262304001000000000",
		}, s.infos)
	})
}

func TestNumbersOfBinRequestsDoNotWrap(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		var sent []message
		s.answer = func(m message) []message {
			sent = append(sent, m)
			return []message{lastAnswer}
		}
		ctx, long := t.Context(), []bins.Op{client.BinAdd(strings.Repeat("n", 256), 1)}
		assert.ErrorIs(t, errOf(table.Operate(ctx, ada, long, client.BinWrite{})), client.ErrInvalidArgument)
		assert.ErrorIs(t, errOf(table.Begin(0).Operate(ctx, ada, long, client.BinWrite{})), client.ErrInvalidArgument)
		refused, _ := table.Restore(ctx, []*client.BinRecord{{Digest: ada.Digest, Bins: long}})
		require.ErrorIs(t, refused[0], client.ErrInvalidArgument)
		require.ErrorIs(t, errOf(table.Operate(ctx, ada, make([]bins.Op, 1<<16), client.BinWrite{})), client.ErrInvalidArgument)
		require.Empty(t, sent)

		must(table.Get(within(t, (1<<32+5)*time.Millisecond), ada.Set, ada.Digest))
		require.EqualValues(t, math.MaxInt32, sent[0].Timeout)

		// To servers 0 means "now". They refuse a time in the future.
		for _, before := range []time.Time{time.Unix(0, 1), time.Now().AddDate(-600, 0, 0), time.Now().AddDate(570, 0, 0)} {
			require.NoError(t, table.Truncate(ctx, "s", before))
		}
		require.Regexp(t, `lut=1262304001000000000 .*lut=1262304001000000000 .*lut=9\d{18}$`, strings.Join(s.infos, " "))
	})
}

// recording makes the server answer alike, and returns a function that gives the last request.
func (s *binServer) recording(answers ...message) (last func() message) {
	var seen message
	s.answer = func(m message) []message {
		seen = m
		return answers
	}
	return func() message { return seen }
}

// The numbers are the bits of Aerospike's message header.
func TestFlagsOfOperate(t *testing.T) {
	read, readAll := bins.Op{Code: bins.OpRead, Name: "n"}, bins.Op{Code: bins.OpRead}
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		last := s.recording(message{})
		for i, tc := range []struct {
			ops  []bins.Op
			how  client.BinWrite
			want [4]int // info 1 to 3, generation
		}{
			{[]bins.Op{read}, client.BinWrite{}, [4]int{1, 0, 0, 0}},
			{[]bins.Op{readAll}, client.BinWrite{}, [4]int{1 | 2, 0, 0, 0}},
			{[]bins.Op{addOne[0], read}, client.BinWrite{}, [4]int{1, 1, 0, 0}},
			{addOne, client.BinWrite{Replace: true}, [4]int{0, 1, 16, 0}},
			{addOne, client.BinWrite{IfGeneration: new(uint16(0))}, [4]int{0, 1 | 4, 0, 0}},
			{nil, client.BinWrite{Remove: true, IfGeneration: new(uint16(9))}, [4]int{0, 1 | 2 | 4, 0, 9}},
		} {
			must(table.Operate(within(t, time.Second), ada, tc.ops, tc.how))
			m := last()
			require.Equal(t, tc.want, [4]int{int(m.Info1), int(m.Info2), int(m.Info3), int(m.Generation)}, "case %d", i)
			require.Equal(t, []int{len(tc.ops), 1000}, []int{int(m.OpCount), int(m.Timeout)})
			require.Equal(t, b("\x03ada"), m.Fields.Get(aerospike.FieldUserKey))
		}
	})
}

func TestFieldsOfAScanRequest(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		last := s.recording(lastAnswer)
		require.NoError(t, table.Scan(t.Context(), "", 0, nil))
		all := last().Fields
		require.Len(t, all.Get(aerospike.FieldPartitions), 2*4096)
		require.NoError(t, table.ScanPartitions(t.Context(), client.BinScan{Partitions: []uint16{1, 4095}, Set: "s", Limit: 5, PerSecond: 6, Filter: b("f")}, nil))
		require.Equal(t, []byte{1, 0, 0xff, 0x0f}, last().Fields.Get(aerospike.FieldPartitions), "little-endian, unlike the others")
		for field, want := range map[aerospike.FieldType][]byte{
			aerospike.FieldSet: b("s"), aerospike.FieldMaxRecords: {7: 5}, aerospike.FieldRecordsPerSec: {3: 6}, aerospike.FieldFilter: b("f"),
		} {
			require.Equal(t, want, last().Fields.Get(field))
			require.Nil(t, all.Get(field))
		}
		require.NotEqual(t, all.Get(aerospike.FieldQueryID), last().Fields.Get(aerospike.FieldQueryID))
	})
}

// In a batch a digest has no length field, so a wrong one would shift all rows behind it.
func TestRestoreRefusesADigestOfAnotherLength(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		s.always(message{Timeout: 2}, lastAnswer)
		refused, err := table.Restore(t.Context(), []*client.BinRecord{{Digest: make([]byte, 19)}, {Digest: make([]byte, 21)}, ada})
		require.NoError(t, err)
		require.Len(t, refused, 2)
		require.ErrorIs(t, refused[0], client.ErrInvalidArgument)
		require.ErrorContains(t, refused[1], "21 bytes")
	})
}

func TestBinsWaitForTheSuccessorOfADeadLeader(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.leadAll(0)
		s.Node(0).Stop()
		time.AfterFunc(2*time.Second, func() { s.leadAll(1) })
		table := must(s.tab.Bins(t.Context()))
		must(table.Operate(t.Context(), ada, addOne, client.BinWrite{}))
		require.NoError(t, table.Close())
	})
}

// During an election the routing has the zero address in the place of a leader, which is no server.
func TestBinsDoNotDialAMissingLeader(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.leadAll(-1)
		_, err := s.tab.Bins(t.Context())
		require.EqualError(t, err, "connect temp: partition unavailable: no leader known")

		s.SetLeader("temp", 5, 1)
		require.NoError(t, must(s.tab.Bins(t.Context())).Close(), "one leader is enough")
	})
}
