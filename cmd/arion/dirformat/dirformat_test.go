package dirformat

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestCheck(t *testing.T) {
	const former, present = `{"format":2,"log_store":"wal","log_shards":1,"started":true}`, `{"format":1,"started":true}`
	for name, c := range map[string]struct {
		files map[string]string
		want  error
	}{
		"empty":                   {nil, nil},
		"present node":            {map[string]string{"node.json": "", "raft/settings.json": present, "shards/1.0.1-1/replica.json": ""}, nil},
		"present onebox":          {map[string]string{"meta1/node.json": "", "meta1/raft/settings.json": present}, nil},
		"damaged settings":        {map[string]string{"node.json": "", "raft/settings.json": "{"}, nil},
		"old copy inside of node": {map[string]string{"node.json": "", "old/node.json": "", "old/raft/settings.json": former}, nil},
		"meta server":             {map[string]string{"node.json": "", "raft/settings.json": former}, ErrPartitions},
		"recovered meta server":   {map[string]string{"node.json": "", "raft-2/settings.json": former}, ErrPartitions},
		"log in Pebble":           {map[string]string{"node.json": "", "raft/settings.json": `{"format":1,"log_shards":4}`}, ErrPartitions},
		"replicas without a log":  {map[string]string{"node.json": "", "partitions/1.0.1/replica.json": ""}, ErrPartitions},
		"onebox":                  {map[string]string{"replica2/node.json": "", "replica2/raft/settings.json": former}, ErrPartitions},
	} {
		t.Run(name, func(t *testing.T) {
			dir, files := t.TempDir(), fstest.MapFS{}
			for path, text := range c.files {
				files[path] = &fstest.MapFile{Data: []byte(text)}
			}
			require.NoError(t, os.CopyFS(dir, files))
			require.ErrorIs(t, Check(dir), c.want)
		})
	}
	require.NoError(t, Check(filepath.Join(t.TempDir(), "missing")))
}
