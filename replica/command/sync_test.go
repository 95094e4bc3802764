package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
)

func TestOnlyEntriesThatSpanShardsMustSync(t *testing.T) {
	for level := release.ChangeDetails.Level(); level <= release.Latest; level++ {
		checkMustSync(t, release.Named(level))
	}
}

func checkMustSync(t *testing.T, level int32) {
	t.Helper()
	header := func(kind Kind) []byte {
		return AppendHeader(nil, Header{Kind: kind, Follow: true, Details: allDetails, Level: level, Allowance: MinAllowance})
	}
	put := &kv.Put{Key: []byte("key")}
	for write, want := range map[kv.Write]bool{
		put: false,
		&kv.KeyStep{Do: kv.KeyCommit, ID: 1, Alone: true}: false,
		&kv.KeyStep{Do: kv.KeyCommit, ID: 1}:              true,
		&kv.KeyStep{Do: kv.KeyFence, ID: 1}:               true,
		&kv.TxnStep{Do: kv.TxnCommit}:                     true,
		&kv.Duplicate{}:                                   true,
	} {
		entry := AppendWrite(AppendWrite(header(KindWrites), put, nil), write, nil)
		require.Equal(t, want, MustSync(entry), "level %d: %+v", level, write)
	}
	for kind, want := range map[Kind]bool{KindSplit: true, KindLoad: true, KindNoop: false} {
		require.Equal(t, want, MustSync(header(kind)), kind)
	}
}
