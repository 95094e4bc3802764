package client_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/fakekv"
)

// scripted is a server that runs serve for the first frame of each connection, and hangs up.
func scripted(serve func(w io.Writer, body []byte)) client.AerospikeNode {
	return client.AerospikeNode{Namespace: "test", Dial: func(context.Context, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			buf := make([]byte, 16<<10)
			if n, err := far.Read(buf); err == nil {
				serve(far, buf[aerospike.FrameHeaderLen:n])
			}
		}()
		return near, nil
	}}
}

func writeFrame(w io.Writer, kind aerospike.Type, body []byte) {
	out := append(aerospike.AppendFrameHeader(nil, kind), body...)
	aerospike.EndFrame(out, 0)
	_, _ = w.Write(out) // the client may have hung up
}

func TestAnswerCutAtEveryByte(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		whole := (&message{OpCount: 1, Ops: aerospike.AppendOp(nil, bins.OpRead, bins.ParticleString, "city", b("Turin"))}).Frame()
		var length atomic.Int32
		table := must(scripted(func(w io.Writer, _ []byte) { _, _ = w.Write(whole[:length.Load()]) }).Bins(t.Context()))
		defer table.Close()
		for ; int(length.Load()) < len(whole); length.Add(1) {
			got, err := table.Operate(t.Context(), ada, addOne, client.BinWrite{})
			require.True(t, client.IsUnknownOutcome(err), "%d bytes: %v", length.Load(), err)
			require.Empty(t, got)
		}
		require.Equal(t, b("Turin"), must(table.Operate(t.Context(), ada, addOne, client.BinWrite{}))[0].Value)

		synctest.Wait()
		_, err := table.Operate(t.Context(), ada, addOne, client.BinWrite{})
		require.True(t, client.IsRetryable(err), "a request that could not be written is in no doubt: %v", err)
	})
}

func TestScanLastsAsLongAsRecordsArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := must(scripted(func(w io.Writer, _ []byte) {
			for _, m := range []message{{}, {}, {}, lastAnswer} {
				time.Sleep(9 * time.Second)
				_, _ = w.Write(m.Frame())
			}
		}).Bins(t.Context()))
		defer table.Close()
		records := 0
		count := func(*client.BinRecord) error { records++; return nil }
		require.ErrorIs(t, table.Scan(within(t, 20*time.Second), "", 0, count), client.ErrTimeout, "a deadline is for the whole")
		require.NoError(t, table.Scan(t.Context(), "", 0, count))
		require.Equal(t, 2+3, records)
	})
}

func TestRefusedTruncateIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := must(scripted(func(w io.Writer, command []byte) {
			writeFrame(w, aerospike.TypeInfo, fmt.Appendf(nil, "%s\tERROR:4:no such set\n", bytes.TrimSpace(command)))
		}).Bins(t.Context()))
		defer table.Close()
		e := details(t, table.Truncate(t.Context(), "people", time.Time{}))
		require.Equal(t, []any{client.ErrServer, "ERROR:4:no such set", false}, []any{e.Kind, e.Cause.Error(), e.Unknown})
	})
}

func TestBinsLogInBeforeAnythingElse(t *testing.T) {
	withTLS(t, func(t *testing.T, s *secured) {
		s.Script(fakekv.Match{RPC: frame.RPCArionLogin}, 0, fakekv.Action{Reply: base.NewBlob()})
		tab := must(s.open(t, client.WithPassword("ada", "secret"))).Table("temp")
		s.Node(0).Stop()
		ln := tls.NewListener(must(s.net.Listen("tcp", s.Node(0).Addr())), must(cert.Open(s.dir+"/node")).Server())
		defer ln.Close()
		const securityOff, wrongPassword = 52, 65
		for result, want := range map[uint8]error{aerospike.OK: nil, securityOff: nil, wrongPassword: client.ErrDenied} {
			go func() {
				nc, buf := must(ln.Accept()), make([]byte, 1024)
				defer nc.Close()
				login, _, err := aerospike.CutAdmin(buf[aerospike.FrameHeaderLen:must(nc.Read(buf))])
				assert.NoError(t, err)
				assert.Equal(t, "Basic YWRhOnNlY3JldA==", string(login.Fields.Get(aerospike.AdminClear)))
				writeFrame(nc, aerospike.TypeAdmin, (&aerospike.Admin{Result: result}).AppendTo(nil))
				_, _ = io.Copy(io.Discard, nc) // the test cannot end unless the client hangs up
			}()
			table, err := tab.Bins(t.Context())
			if require.ErrorIs(t, err, want); err == nil {
				require.NoError(t, table.Close())
			}
		}
	})
}

func TestBinsObeyTheTimeoutsOfTheirClient(t *testing.T) {
	limits := client.Timeouts{Read: time.Second, Write: 2 * time.Second, Scan: 3 * time.Second}
	simulate(t, func(t *testing.T, s *sim) {
		told := make(chan uint32, 1)
		dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
			if slices.Contains(s.Metas(), addr) {
				return s.net.Dial(ctx, network, addr)
			}
			// One for each connection, since the client also dials in the background to ask for the meta servers.
			silent := &binServer{answer: func(m message) []message { told <- m.Timeout; return []message{} }}
			return silent.dial(ctx, addr)
		}
		ctx := t.Context()
		table := must(s.open(t, client.WithTimeouts(limits), client.WithDialer(dial)).Bins(ctx))
		defer table.Close()
		start := time.Now()
		expect := func(took time.Duration, toldMS uint32, err error) {
			t.Helper()
			require.ErrorIs(t, err, client.ErrTimeout)
			require.Equal(t, took, time.Since(start))
			require.Equal(t, toldMS, <-told)
			start = time.Now()
		}
		expect(limits.Read, 1000, errOf(table.Get(ctx, ada.Set, ada.Digest)))
		expect(limits.Write, 2000, errOf(table.Operate(ctx, ada, addOne, client.BinWrite{})))
		expect(limits.Scan, 3000, errOf(table.Restore(ctx, []*client.BinRecord{ada})))
		expect(limits.Scan, 0, table.Scan(ctx, "", 0, nil))
		expect(7*time.Second, 7000, errOf(table.Get(within(t, 7*time.Second), ada.Set, ada.Digest)))
	})
}

// Servers truncate shard by shard, and answer so when one of them has no leader.
func TestTruncateThatTimedOutMayHaveDeletedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := must(scripted(func(w io.Writer, command []byte) {
			writeFrame(w, aerospike.TypeInfo, fmt.Appendf(nil, "%s\tERROR:9:try again\n", bytes.TrimSpace(command)))
		}).Bins(t.Context()))
		defer table.Close()
		err := table.Truncate(t.Context(), "people", time.Time{})
		require.True(t, client.IsUnknownOutcome(err), "%v", err)
		require.ErrorIs(t, err, client.ErrTimeout)
	})
}

func TestLoginAtAerospikeSendsNoPassword(t *testing.T) {
	logins := make(chan aerospike.Fields, 1)
	node := scripted(func(w io.Writer, body []byte) {
		login, _, err := aerospike.CutAdmin(body)
		assert.NoError(t, err)
		logins <- login.Fields
		writeFrame(w, aerospike.TypeAdmin, new(aerospike.Admin).AppendTo(nil))
	})
	node.User, node.Password = "ada", "secret"
	require.NoError(t, must(node.Bins(background(t))).Close())
	fields := <-logins
	require.Equal(t, "ada", string(fields.Get(aerospike.AdminUser)))
	require.Regexp(t, `^\$2a\$10\$.{53}$`, string(fields.Get(aerospike.AdminCredential)), "a bcrypt hash")
	require.NotContains(t, string(fields), "secret")
}

func TestBatchWithAnUnreadableAnswerIsInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, answer := range [][]byte{b("HTTP/1.1 400 Bad Request\r\n"), (&message{FieldCount: 3}).Frame()} {
			table := must(scripted(func(w io.Writer, _ []byte) { _, _ = w.Write(answer) }).Bins(t.Context()))
			// The first record has no bins, and so its row writes nothing.
			_, err := table.Restore(t.Context(), []*client.BinRecord{ada, {Digest: bob.Digest, Bins: addOne}})
			require.True(t, client.IsUnknownOutcome(err), "%q: %v", answer, err)
			err = table.Scan(t.Context(), "", 0, nil)
			require.False(t, details(t, err).Unknown, "a scan changes nothing")
		}
	})
}
