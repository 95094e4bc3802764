package offline

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

func withRecords(t *testing.T) *Node {
	return withRows(t, "records", func(b *engine.Batch) {
		for i := range 300 {
			b.PutHeader(key.AppendStored(nil, fmt.Append(nil, i), nil), record.Header{Index: 1}, fmt.Append(nil, i*i))
		}
	})
}

// A walk over the records does not read filters, for one.
func TestVerifyReadsEveryBlockOfATable(t *testing.T) {
	skip.IfShort(t)
	const footerBytes = 53 // partly padding
	n := withRecords(t)
	path := durable.Glob(n.Dir, "shards/*/db-*/*.sst")[0]
	sound, err := os.ReadFile(path)
	require.NoError(t, err)
	for at := 0; at < len(sound)-footerBytes; at += 61 {
		damaged := bytes.Clone(sound)
		damaged[at] ^= 4
		require.NoError(t, os.WriteFile(path, damaged, 0o600))
		require.NotEmpty(t, verified(t, n).Problems, "byte %d of %d", at, len(sound))
	}
}

func TestVerifyReadsEveryKindOfFile(t *testing.T) {
	skip.IfShort(t)
	const replica = "shards/2.7.1-4000000000001007/"
	for name, want := range map[string]string{
		"node.json":                  "node.json",
		"obeyed.json":                "obeyed.json",
		"catalog.copy":               "catalog.copy",
		"raft/settings.json":         "settings.json",
		"raft/snapshot-1/x.gbsnap":   "x.gbsnap",
		"shards/2.8.1-99/CURRENT":    "no replica.json",
		replica + "DAMAGED":          "DAMAGED",
		replica + "compaction.json":  "compaction.json",
		replica + "base-8000-1/x":    "base-8000-1",
		replica + "load-1/00001.sst": "00001.sst",
	} {
		n := withRecords(t)
		require.Empty(t, verified(t, n).Problems)
		path := filepath.Join(n.Dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte("nonsense"), 0o600))
		require.Contains(t, fmt.Sprint(verified(t, n).Problems), want)
	}
}

func TestVerifyReadsTheBookkeeping(t *testing.T) {
	n := withRows(t, "records", func(b *engine.Batch) { b.Put(append(bytes.Clone(engine.InternalPrefix), "state"...), []byte("?")) })
	require.Contains(t, fmt.Sprint(verified(t, n).Problems), "shard state")
}
