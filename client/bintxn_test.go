package client_test

import (
	"bytes"
	"context"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins/txn"
)

// txnServer notes the steps of transactions by name, and lets chosen ones fail.
type txnServer struct {
	steps []string
	fail  map[string]uint8 // the result of the next such step
}

// lostAnswer is no result: the connection ends.
const lostAnswer = 255

func withTxns(t *testing.T, fail map[string]uint8, test func(*testing.T, *txnServer, *client.Bins)) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		server := &txnServer{fail: maps.Clone(fail)}
		s.answer = server.answer
		test(t, server, table)
	})
}

func stepOf(m message) string {
	switch monitor := string(m.Fields.Get(aerospike.FieldSet)) == aerospike.MonitorSet; {
	case m.Info1&aerospike.Info1Batch != 0:
		return map[byte]string{aerospike.Info4Verify: "verify", aerospike.Info4RollForward: "forward", aerospike.Info4RollBack: "back"}[rowsOf(m)[0].Info4]
	case m.Info2 == 0:
		return "read"
	case !monitor:
		return "write"
	case m.Info2&aerospike.Info2Delete != 0:
		return "close"
	case bytes.Contains(m.Ops, b(aerospike.MonitorBinDigests)):
		return "list"
	}
	return "commit"
}

func (s *txnServer) answer(m message) (answers []message) {
	step := stepOf(m)
	a := message{Result: s.fail[step]}
	s.steps = append(s.steps, step)
	delete(s.fail, step)
	switch {
	case a.Result == lostAnswer:
		return nil
	case step == "read":
		a.AddTxn(aerospike.Txn{Version: 5})
	case step == "list":
		a.AddTxn(aerospike.Txn{Deadline: 100})
	case m.Info1&aerospike.Info1Batch != 0:
		for _, r := range rowsOf(m) {
			answers = append(answers, message{Result: a.Result, Timeout: r.Index})
		}
		a = lastAnswer
	}
	return append(answers, a)
}

func (s *txnServer) history() string { return strings.Join(s.steps, " ") }

// readAndWrite ignores errors, as a careless caller would.
func readAndWrite(ctx context.Context, tx *client.BinTxn) *client.BinTxn {
	_, _ = tx.Get(ctx, ada.Set, ada.Digest)
	_, _ = tx.Operate(ctx, bob, addOne, client.BinWrite{})
	return tx
}

// Nothing is rolled forward before the monitor has the commit, nor back while it may have.
func TestCommitWithEachStepFailing(t *testing.T) {
	for _, tc := range []struct {
		step    string
		result  uint8
		want    error
		history string
	}{
		{"", 0, nil, "read list write verify commit forward close"},
		{"read", aerospike.NotFound, nil, "read list write verify commit forward close"}, // absence is verified too
		{"list", lostAnswer, client.ErrUnavailable, "read list"},
		{"write", lostAnswer, client.ErrUnavailable, "read list write back close"},
		{"write", aerospike.Timeout, client.ErrTimeout, "read list write back close"},
		{"verify", txn.VersionMismatch, client.ErrConflict, "read list write verify back close"},
		{"verify", lostAnswer, client.ErrUnavailable, "read list write verify back close"},
		{"commit", txn.Aborted, client.ErrTxnExpired, "read list write verify commit back close"},
		{"forward", lostAnswer, nil, "read list write verify commit forward"}, // the monitor stays for the servers
		{"forward", aerospike.Overload, nil, "read list write verify commit forward"},
	} {
		withTxns(t, map[string]uint8{tc.step: tc.result}, func(t *testing.T, s *txnServer, table *client.Bins) {
			tx := readAndWrite(t.Context(), table.Begin(0))
			err := tx.Commit(t.Context())
			require.ErrorIs(t, err, tc.want, "%+v", tc)
			require.False(t, client.IsUnknownOutcome(err), "%+v", tc)
			require.Equal(t, err == nil, tx.Commit(t.Context()) == nil, "the decision stands")
			require.Equal(t, err != nil, tx.Abort(t.Context()) == nil)
			require.Equal(t, tc.history, s.history())
		})
	}
}

func TestCommitInDoubtIsSettledByAnother(t *testing.T) {
	for result, roll := range map[uint8]string{aerospike.OK: "forward", txn.Committed: "forward", txn.Aborted: "back"} {
		withTxns(t, map[string]uint8{"commit": lostAnswer}, func(t *testing.T, s *txnServer, table *client.Bins) {
			ctx := t.Context()
			tx := readAndWrite(ctx, table.Begin(0))
			require.True(t, client.IsUnknownOutcome(tx.Commit(ctx)))
			require.True(t, client.IsUnknownOutcome(tx.Abort(ctx)))
			require.ErrorIs(t, errOf(tx.Operate(ctx, ada, addOne, client.BinWrite{})), client.ErrInvalidArgument)
			s.fail["commit"] = result
			require.Equal(t, roll == "forward", tx.Commit(ctx) == nil)
			require.Equal(t, "read list write verify commit commit "+roll+" close", s.history())
		})
	}
}

func TestTransactRepeatsOnlyWhatSurelyFailed(t *testing.T) {
	for step, want := range map[string]int{"verify": 2, "commit": 1} {
		withTxns(t, map[string]uint8{step: txn.Blocked}, func(t *testing.T, _ *txnServer, table *client.Bins) {
			runs := 0
			err := table.Transact(t.Context(), func(tx *client.BinTxn) error {
				runs++
				readAndWrite(t.Context(), tx)
				return nil
			})
			require.Equal(t, want, runs, step)
			require.Equal(t, step == "commit", client.IsUnknownOutcome(err))
		})
	}
}

func TestLocksAreReleasedForACallerWhoGaveUp(t *testing.T) {
	withTxns(t, nil, func(t *testing.T, s *txnServer, table *client.Bins) {
		ctx, cancel := context.WithCancel(t.Context())
		err := table.Transact(ctx, func(tx *client.BinTxn) error {
			readAndWrite(ctx, readAndWrite(ctx, tx))
			cancel()
			return ctx.Err()
		})
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, "read list write read write back close", s.history())
	})
}

func TestReadOnlyTransactionNeedsNoMonitor(t *testing.T) {
	withTxns(t, nil, func(t *testing.T, s *txnServer, table *client.Bins) {
		require.NoError(t, table.Transact(t.Context(), func(tx *client.BinTxn) error { return errOf(tx.Get(t.Context(), ada.Set, ada.Digest)) }))
		require.Equal(t, "read verify", s.history())
	})
}

// Serializability rests on these fields: a write names the version that was read, and only what
// was read and not written since is verified.
func TestVersionsAndDeadlineOfATransaction(t *testing.T) {
	withBins(t, func(t *testing.T, s *binServer, table *client.Bins) {
		steps, sent := new(txnServer), map[string][]message{}
		s.answer = func(m message) []message {
			sent[stepOf(m)] = append(sent[stepOf(m)], m)
			return steps.answer(m)
		}
		fields := func(m message) aerospike.Txn {
			got, _ := m.Fields.Txn()
			return got
		}
		ctx, tx, cy := t.Context(), table.Begin(1500*time.Millisecond), client.BinName("others", "cy")
		must(tx.Get(ctx, ada.Set, ada.Digest))
		must(tx.Get(ctx, bob.Set, bob.Digest))
		must(tx.Operate(ctx, bob, addOne, client.BinWrite{}))
		must(tx.Operate(ctx, cy, addOne, client.BinWrite{}))
		require.NoError(t, tx.Commit(ctx))

		id := fields(sent["read"][0]).ID
		require.Equal(t, aerospike.Txn{ID: id, Version: 5, Deadline: 100}, fields(sent["write"][0]))
		require.Equal(t, aerospike.Txn{ID: id, Deadline: 100}, fields(sent["write"][1]))
		require.EqualValues(t, 2, sent["list"][0].TTL, "the timeout, rounded up")
		for i, written := range []*client.BinRecord{bob, cy} {
			require.Equal(t, aerospike.MonitorDigest(id), sent["list"][i].Fields.Get(aerospike.FieldDigest))
			require.True(t, bytes.Contains(sent["list"][i].Ops, written.Digest))
		}
		verified, rolled := rowsOf(sent["verify"][0]), rowsOf(sent["forward"][0])
		require.Equal(t, []int{1, 2}, []int{len(verified), len(rolled)})
		require.Equal(t, []any{ada.Digest, uint64(5)}, []any{verified[0].Digest, fields(verified[0].Message).Version})
		require.ElementsMatch(t, [][]byte{bob.Digest, cy.Digest}, [][]byte{rolled[0].Digest, rolled[1].Digest})
	})
}

func TestTransactGivesUpWithItsContext(t *testing.T) {
	withTxns(t, nil, func(t *testing.T, _ *txnServer, table *client.Bins) {
		start, runs := time.Now(), 0
		err := table.Transact(within(t, 10*time.Second), func(*client.BinTxn) error {
			runs++
			return client.ErrConflict
		})
		require.ErrorIs(t, err, client.ErrConflict)
		require.Equal(t, 10*time.Second, time.Since(start))
		require.True(t, runs > 40 && runs < 400, "%d runs with pauses that grow to 250 ms", runs)
	})
}

// A refused write takes no lock, so the record may still change. If the caller goes on and commits,
// what it has read of that record must be verified like any other read.
func TestReadIsStillVerifiedAfterARefusedWrite(t *testing.T) {
	for name, tc := range map[string]struct {
		write   uint8
		history string
	}{
		"written": {aerospike.OK, "read list write commit forward close"},
		"refused": {aerospike.TooBig, "read list write verify commit forward close"},
	} {
		t.Run(name, func(t *testing.T) {
			withTxns(t, map[string]uint8{"write": tc.write}, func(t *testing.T, s *txnServer, table *client.Bins) {
				ctx, tx := t.Context(), table.Begin(0)
				must(tx.Get(ctx, ada.Set, ada.Digest))
				_, _ = tx.Operate(ctx, ada, addOne, client.BinWrite{})

				require.NoError(t, tx.Commit(ctx))
				require.Equal(t, tc.history, s.history())
			})
		})
	}
}

// Servers find the locks of a dead client through the monitor. A record that it has refused to list
// must not be written until it is listed, or its lock would never be found.
func TestRecordIsListedAgainAfterTheMonitorRefusedIt(t *testing.T) {
	withTxns(t, map[string]uint8{"list": aerospike.Overload}, func(t *testing.T, s *txnServer, table *client.Bins) {
		ctx, tx := t.Context(), table.Begin(0)
		require.ErrorIs(t, errOf(tx.Operate(ctx, ada, addOne, client.BinWrite{})), client.ErrBusy)
		must(tx.Operate(ctx, ada, addOne, client.BinWrite{}))

		require.NoError(t, tx.Commit(ctx))
		require.Equal(t, "list list write commit forward close", s.history())
	})
}
