package client_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestGetRecord(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		stored := map[string]*arion.VersionedRecord{
			"\x00\x01hfull":  {Exists: true, Value: b("v"), Version: 7, Expire: -1, WriteTimeMs: 1500},
			"\x00\x01hempty": {Exists: true, Version: 8},
		}
		answer(t, s, fakekv.Match{RPC: frame.RPCArionGet}, func(q *arion.GetRequest) frame.Message {
			return &arion.GetResponse{Record: cmp.Or(stored[string(q.Key)], &arion.VersionedRecord{})}
		})
		full, empty := must(s.tab.GetRecord(t.Context(), b("h"), b("full"))), must(s.tab.GetRecord(t.Context(), b("h"), b("empty")))
		require.ErrorIs(t, errOf(s.tab.GetRecord(t.Context(), b("h"), b("none"))), client.ErrNotFound)
		require.Equal(t, []any{b("v"), uint64(7), time.UnixMilli(1500)}, []any{full.Value, full.Version, full.Written})
		require.Equal(t, 2152, full.Expires.Year(), "the field is read as unsigned")
		require.Equal(t, []byte{}, empty.Value)
		require.Zero(t, empty.Expires)
	})
}
