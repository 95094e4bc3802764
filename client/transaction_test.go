package client_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/fakekv"
)

var transactCalls = fakekv.Match{RPC: "TRANSACT"}

// countBoth adds 1 to the records "x" "n" and "y" "n".
func (s *sim) countBoth() *client.Transaction {
	return s.tab.Transaction().Then(b("x"), client.IncrMutation(b("n"), 1)).Then(b("y"), client.IncrMutation(b("n"), 1))
}

func (s *sim) numberOf(hashKey string) string {
	value, _ := s.Value("temp", b(hashKey), b("n"))
	return string(value)
}

func TestTransactionWhoseReplyIsLostIsAppliedOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(transactCalls, 2, fakekv.Action{Apply: true, Disconnect: true})
		r, err := s.countBoth().CommitAsync(t.Context()).Wait(t.Context())
		require.NoError(t, err)
		require.True(t, r.Repeated)
		require.Equal(t, b("1"), r.Records[1].Value)
		require.Equal(t, []string{"1", "1"}, []string{s.numberOf("x"), s.numberOf("y")})

		s.Script(transactCalls, 1, fakekv.Action{Apply: true, Disconnect: true})
		_, err = s.countBoth().If(b("x"), client.IsAbsent(b("n"))).Commit(t.Context())
		require.ErrorIs(t, err, client.ErrConditionFailed)
		require.False(t, client.IsUnknownOutcome(err), "the verdict also settles the unanswered attempt")
	})
}

func TestUnknownOutcomeLastsUntilAVerdict(t *testing.T) {
	for _, applied := range []bool{false, true} {
		simulate(t, func(t *testing.T, s *sim) {
			silence := s.Script(transactCalls, 0, fakekv.Action{Apply: applied, Silence: true})
			txn := s.countBoth()
			_, err := txn.Commit(within(t, time.Second))
			require.True(t, client.IsUnknownOutcome(err))
			e, _ := errors.AsType[*client.Error](err)
			require.Equal(t, txn.ID(), e.TransactionID)
			require.ErrorContains(t, err, txn.ID())
			silence.Remove()

			for _, rejection := range []fakekv.Action{
				{Error: code.DiskInsufficient.String()}, {Reply: &arion.TransactResponse{Err: base.ErrorCodeOf(code.ACLDeny)}},
			} {
				lasting := s.Script(transactCalls, 0, rejection)
				_, err = txn.Commit(t.Context())
				require.True(t, client.IsUnknownOutcome(err), "%v says nothing about the first Commit", err)
				lasting.Remove()
			}

			require.Equal(t, applied, must(s.tab.TransactionOutcomeAsync(t.Context(), txn.ID()).Wait(t.Context())))
			if _, err = txn.Commit(t.Context()); applied {
				require.NoError(t, err)
				require.Equal(t, "1", s.numberOf("x"))
				return
			}
			require.ErrorIs(t, err, client.ErrCanceled)
			require.False(t, client.IsUnknownOutcome(err))
			require.Zero(t, s.Len("temp"))
		})
	}
}

func TestAttemptsEndBeforeTheIDIsForgotten(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(transactCalls, 0, fakekv.Action{Apply: true, Error: code.Timeout.String()})
		began := time.Now()
		_, err := s.countBoth().Commit(within(t, time.Hour))
		require.True(t, client.IsUnknownOutcome(err))
		require.LessOrEqual(t, time.Since(began), client.TransactionIDLifetime/2+time.Second)
		require.Equal(t, "1", s.numberOf("x"))
	})
}

func TestTransactionThatOnlyReadsHasNoUnknownOutcome(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(transactCalls, 0, fakekv.Action{Silence: true})
		_, err := s.tab.Transaction().Then(b("x"), client.GetMutation(nil)).Commit(t.Context())
		require.True(t, client.IsRetryable(err), "%v", err)
	})
}

func TestServersWithoutTransactionsSaySo(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		action := fakekv.Action{Error: code.HandlerNotFound.String()}
		s.Script(transactCalls, 0, action)
		s.Script(fakekv.Match{RPC: "OUTCOME"}, 0, action)
		ctx := t.Context()
		for _, err := range []error{errOf(s.countBoth().Commit(ctx)), errOf(s.tab.TransactionOutcome(ctx, "id"))} {
			require.ErrorIs(t, err, client.ErrNotSupported)
			require.ErrorContains(t, err, "Apache Pegasus")
			require.False(t, client.IsUnknownOutcome(err))
		}
	})
}

func TestMalformedVerdictIsAnUnknownOutcome(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, verdict := range [][]byte{{}, new(kv.Verdict).AppendTo(nil), (&kv.Verdict{Status: kv.Unmet, Part: 7}).AppendTo(nil)} {
			s.Script(transactCalls, 1, fakekv.Action{Reply: &arion.TransactResponse{Err: base.ErrorCodeOf(code.OK), Verdict: verdict}})
			_, err := s.countBoth().Commit(t.Context())
			require.ErrorIs(t, err, client.ErrProtocol)
			require.True(t, client.IsUnknownOutcome(err))
		}
	})
}

func TestInvalidTransactionIsNotSent(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for says, txn := range map[string]*client.Transaction{
			"the transaction is empty": s.tab.Transaction().If(b("x")).Then(b("y")),
			"the id is empty":          s.countBoth().WithID(""),
			"129 bytes":                s.countBoth().WithID(string(make([]byte, 129))),
			"must not be empty":        s.countBoth().If(nil, client.IsPresent(nil)),
			"check type 0":             s.countBoth().If(b("x"), client.Check{}),
			"ReturnValue":              s.countBoth().If(b("x"), client.Check{Type: client.ValueExist, ReturnValue: true}),
			"unknown kind of write":    s.countBoth().Then(b("x"), client.Mutation{}),
			"time to live":             s.countBoth().Then(b("x"), client.PutMutation(nil, nil, -time.Hour)),
		} {
			_, err := txn.Commit(t.Context())
			require.ErrorIs(t, err, client.ErrInvalidArgument, says)
			require.ErrorContains(t, err, says)
		}
		require.ErrorIs(t, errOf(s.tab.TransactionOutcome(t.Context(), "")), client.ErrInvalidArgument)
		require.Zero(t, s.Count("TRANSACT")+s.Count("OUTCOME")+s.Count("TXN"))
	})
}

func TestTransactionCopiesItsArguments(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		txn, buffer := s.tab.Transaction(), []byte{0}
		for _, buffer[0] = range b("xy") {
			txn.If(buffer, client.IsAbsent(buffer)).Then(buffer, client.PutMutation(b("n"), buffer, 0))
		}
		require.NoError(t, errOf(txn.Commit(t.Context())))
		require.Equal(t, "xy", s.numberOf("x")+s.numberOf("y"))
	})
}

func TestConditionErrorStatesTheCondition(t *testing.T) {
	for want, check := range map[string]client.Check{
		"not exist": client.IsAbsent(b("s")), "have the version 7": client.HasVersion(b("s"), 7),
		`have the value "\n"`: client.HasValue(b("s"), b("\n")), "be at least -3": client.IsAtLeast(b("s"), -3),
	} {
		require.EqualError(t, &client.ConditionError{HashKey: b("h"), Check: check}, `"h" "s" must `+want)
	}
}

func readNumber(ctx context.Context, tx *client.Tx, hashKey string) int {
	value, _ := tx.Get(ctx, b(hashKey), b("n")) // a failure aborts tx
	n, _ := strconv.Atoi(string(value))
	return n
}

func TestTransactLosesNoUpdate(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(transactCalls, 0, fakekv.Action{Delay: time.Millisecond})
		var callers sync.WaitGroup
		for range 20 {
			callers.Go(func() {
				_, err := s.tab.TransactAsync(t.Context(), func(tx *client.Tx) error {
					tx.Set(b("x"), b("n"), fmt.Append(nil, readNumber(t.Context(), tx, "x")+1))
					tx.Set(b("y"), b("n"), fmt.Append(nil, readNumber(t.Context(), tx, "y")-1))
					return nil
				}).Wait(t.Context())
				assert.NoError(t, err)
			})
		}
		callers.Wait()
		require.Equal(t, []string{"20", "-20"}, []string{s.numberOf("x"), s.numberOf("y")})
		require.Greater(t, s.Count("TRANSACT"), 20, "there were conflicts")
	})
}

func TestTransactActsOnNoReadsThatDoNotFitTogether(t *testing.T) {
	errUneven := errors.New("uneven")
	for _, ifUneven := range []error{nil, errUneven} {
		simulate(t, func(t *testing.T, s *sim) {
			var seen [][2]int
			err := s.tab.Transact(t.Context(), func(tx *client.Tx) error {
				x := readNumber(t.Context(), tx, "x")
				if len(seen) == 0 {
					must(s.countBoth().Commit(t.Context()))
				}
				y := readNumber(t.Context(), tx, "y")
				if seen = append(seen, [2]int{x, y}); x != y {
					return ifUneven
				}
				return nil
			})
			require.NoError(t, err)
			require.Equal(t, [][2]int{{0, 1}, {1, 1}}, seen)
		})
	}
}

func TestTransactWritesNothingAfterAFailure(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, errOwn := t.Context(), errors.New("own")
		for want, fail := range map[error]func(*client.Tx) error{
			errOwn: func(tx *client.Tx) error {
				readNumber(ctx, tx, "y")
				readNumber(ctx, tx, "z")
				return errOwn
			},
			client.ErrDisabled: func(tx *client.Tx) error {
				readNumber(ctx, tx, "y")
				readNumber(ctx, tx, "z")
				s.refuse("TRANSACT", 1, code.OperationDisabled)
				return errOwn // it may rest on reads that do not fit together
			},
			client.ErrDenied: func(tx *client.Tx) error {
				s.refuse("RPC_ARION_GET", 1, code.ACLDeny)
				readNumber(ctx, tx, "y")
				return nil
			},
			client.ErrInvalidArgument: func(tx *client.Tx) error {
				tx.SetTTL(b("y"), nil, nil, -time.Hour)
				return nil
			},
			client.ErrConflict: func(tx *client.Tx) error {
				readNumber(ctx, tx, "y")
				s.Put("temp", b("y"), b("n"), b("1"))
				return nil
			},
		} {
			require.ErrorIs(t, s.tab.Transact(ctx, func(tx *client.Tx) error {
				tx.Set(b("x"), b("n"), b("1"))
				return fail(tx)
			}), want)
			require.Empty(t, s.numberOf("x"))
		}
	})
}

func TestTxSeesItsOwnWrites(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx := t.Context()
		s.Put("temp", b("x"), b("n"), b("1"))
		require.NoError(t, s.tab.Transact(ctx, func(tx *client.Tx) error {
			must(tx.Get(ctx, b("x"), b("n")))[0] = '9'
			require.Equal(t, 1, readNumber(ctx, tx, "x"))
			tx.Del(b("x"), b("n"))
			require.ErrorIs(t, errOf(tx.Get(ctx, b("x"), b("n"))), client.ErrNotFound)
			tx.SetTTL(b("y"), b("n"), nil, time.Hour)
			require.Equal(t, []byte{}, must(tx.Get(ctx, b("y"), b("n"))))
			return nil
		}))
		require.Equal(t, 1, s.Count("RPC_ARION_GET"))
		require.Equal(t, 1, s.Len("temp"))
		require.Equal(t, time.Hour, must(s.tab.TTL(ctx, b("y"), b("n"))))
	})
}
