package client_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/release"
)

// withDefaultTTL runs a test on a table whose records live for a minute by default.
func withDefaultTTL(t *testing.T, test func(*testing.T, *sim)) {
	simulate(t, func(t *testing.T, s *sim) {
		require.NoError(t, admin.New(s.tab.Client()).SetEnvs(t.Context(), "temp", map[string]string{"default_ttl": "60"}))
		test(t, s)
	})
}

// permanentWrites each make the record with the sort key "owner" permanent, and leave it with the value 1.
func permanentWrites(ctx context.Context, t *client.Table) map[string]func(h []byte) error {
	s, one := b("owner"), b("1")
	records := []client.Record{{}, {SortKey: s, Value: one}}
	put, present := client.PutMutation(s, one, client.Permanent), client.IsPresent(s)
	return map[string]func([]byte) error{
		"set":    func(h []byte) error { return t.SetTTL(ctx, h, s, one, client.Permanent) },
		"":       func(h []byte) error { return t.SetTTL(ctx, h, s, one, client.Permanent) },
		"incr":   func(h []byte) error { return errOf(t.IncrTTL(ctx, h, s, 0, client.Permanent)) },
		"expire": func(h []byte) error { return t.Expire(ctx, h, s, client.Permanent) },
		"update": func(h []byte) error { return errOf(t.Update(ctx, h, s, client.Update{Set: "remove $expires"})) },
		"txn":    func(h []byte) error { return errOf(t.Txn(h).Then(put).Commit(ctx)) },
		"multi":  func(h []byte) error { return t.MultiSetTTL(ctx, h, records, client.Permanent) },
		"batch": func(h []byte) error {
			return errOf(t.BatchSet(ctx, []client.Entry{{HashKey: h, SortKey: s, Value: one, TTL: client.Permanent}}))
		},
		"exchange":    func(h []byte) error { return errOf(t.CompareExchange(ctx, h, s, one, one, client.Permanent)) },
		"mutate":      func(h []byte) error { return errOf(t.CheckAndMutate(ctx, h, present, []client.Mutation{put})) },
		"transaction": func(h []byte) error { return errOf(t.Transaction().Then(h, put).Commit(ctx)) },
		"claim": func(h []byte) error {
			return t.Transact(ctx, func(tx *client.Tx) error {
				return typed.NewUnique(t, "").Permanent().Claim(ctx, tx, string(h), "1")
			})
		},
	}
}

func TestPermanentWritesBypassTheDefaultTTL(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, s *sim) {
		for name, write := range permanentWrites(t.Context(), s.tab) {
			require.NoError(t, s.tab.SetTTL(t.Context(), b(name), b("owner"), b("1"), client.NoTTL))
			require.NoError(t, write(b(name)), name)
			r := must(s.tab.GetRecord(t.Context(), b(name), b("owner")))
			require.Equal(t, "1", string(r.Value), name)
			require.Zero(t, r.Expires, name)
		}
	})
}

func TestRejectedWriteNamesAnUnfinishedUpgrade(t *testing.T) {
	defer func(former int32) { version.Level = former }(version.Level)
	for level, unfinished := range map[int32]bool{release.Minimum - 1: true, release.Minimum: false} {
		version.Level = level
		simulate(t, func(t *testing.T, s *sim) {
			s.refuse(frame.RPCArionTxn, 1, code.InvalidParameters)
			err := s.tab.SetTTL(t.Context(), b("h"), nil, nil, client.Permanent)
			require.ErrorIs(t, err, client.ErrInvalidArgument)
			require.Equal(t, unfinished, strings.Contains(err.Error(), "cluster finalize"), err)
		})
	}
}

func TestPermanentWritesReturnTheUsualResults(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, s *sim) {
		ctx, h := t.Context(), b("h")
		require.Zero(t, must(s.tab.CompareExchange(ctx, h, h, h, h, client.Permanent)))
		require.EqualValues(t, 7, must(s.tab.IncrTTL(ctx, h, h, 7, client.Permanent)))
		require.Equal(t, client.ExchangeResult{Actual: b("7"), Exist: true},
			must(s.tab.CompareExchange(ctx, h, h, h, h, client.Permanent)))
		put := client.Put{SortKey: h, Value: h, TTL: client.Permanent}
		require.Equal(t, client.CheckResult{Passed: true, Value: b("7"), Exist: true},
			must(s.tab.CheckAndSet(ctx, h, client.Check{SortKey: h, ReturnValue: true}, put)))
		require.ErrorIs(t, errOf(s.tab.IncrTTL(ctx, h, h, 1, client.Permanent)), client.ErrInvalidArgument)
	})
}

func TestCreateTTLAppliesOnlyOnCreation(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, s *sim) {
		ctx, h := t.Context(), b("h")
		commit := func(m client.Mutation) error { return errOf(s.tab.Txn(h).Then(m).Commit(ctx)) }
		for name, write := range map[string]func(k []byte, ttl time.Duration) error{
			"put":  func(k []byte, ttl time.Duration) error { return commit(client.PutMutation(k, h, 0).WithCreateTTL(ttl)) },
			"incr": func(k []byte, ttl time.Duration) error { return commit(client.IncrMutation(k, 1).WithCreateTTL(ttl)) },
			"update": func(k []byte, ttl time.Duration) error {
				return errOf(s.tab.Update(ctx, h, k, client.Update{Set: "n += 1", Create: true, CreateTTL: ttl}))
			},
		} {
			wanted := map[time.Duration]time.Duration{time.Hour: time.Hour, 0: time.Minute, client.Permanent: client.NoTTL}
			for ttl, want := range wanted {
				k := b(name + ttl.String())
				require.NoError(t, write(k, ttl))
				require.NoError(t, write(k, 24*time.Hour))
				require.Equal(t, want, must(s.tab.TTL(ctx, h, k)), "%s", k)
			}
		}
		for _, err := range []error{
			commit(client.DeleteMutation(h).WithCreateTTL(time.Hour)),
			commit(client.PutMutation(h, h, time.Hour).WithCreateTTL(time.Hour)),
			errOf(s.tab.Update(ctx, h, h, client.Update{Set: "n = 1", CreateTTL: time.Hour})),
			errOf(s.tab.UpdateWhere(ctx, client.Query{Where: "n = 1", Scan: true},
				client.Update{Set: "n = 1", CreateTTL: time.Hour}, client.BulkOptions{})),
		} {
			require.ErrorIs(t, err, client.ErrInvalidArgument)
		}
	})
}

func TestUpdateThatEndsItsRecordReturnsNothing(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, s *sim) {
		s.putSample()
		documents := typed.New(s.tab, typed.JSON[map[string]int]())
		require.Nil(t, must(documents.UpdateFields(t.Context(), "h", "h", client.Update{Set: "$expires = now() - 1s"})))
		require.Zero(t, s.Len("temp"))
	})
}

func TestFiltersInTheClientReadTheExpiry(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, s *sim) {
		ctx, h := t.Context(), b("h")
		s.putSample()
		require.NoError(t, s.tab.SetTTL(ctx, h, b("brief"), nil, time.Hour))
		s.refuse(frame.RPCArionSelect, 0, code.HandlerNotFound)
		for _, reverse := range []bool{false, true} {
			scanner := must(s.tab.Scan(h, client.Range{}, client.ScanOptions{Reverse: reverse}).Where("exists($expires)"))
			var found []string
			for row, err := range scanner.Rows(ctx) {
				require.NoError(t, err)
				require.Zero(t, row.Expires)
				found = append(found, string(row.SortKey))
			}
			require.Equal(t, []string{"brief"}, found)
		}
		s.refuse(frame.RPCArionTxn, 0, code.HandlerNotFound)
		keys := []client.Key{{HashKey: h, SortKey: b("brief")}}
		_, err := s.tab.BatchDelIf(ctx, keys, client.Matches(nil, "$expires is null"))
		require.ErrorIs(t, err, client.ErrNotSupported)
		require.Equal(t, 2, s.Len("temp"))
		_, err = s.tab.Changes(ctx, client.ChangesOptions{Filter: "$expires is null"})
		require.ErrorContains(t, err, "cannot use $expires")
	})
}
