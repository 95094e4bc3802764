package verify_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin/verify"
)

func TestBackupIsReadWhole(t *testing.T) {
	ctx, url := t.Context(), "file://"+t.TempDir()
	at, err := store.Options{Dir: "/"}.Open(url)
	require.NoError(t, err)
	file := backup.File{Name: "7.sst", Size: 4, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("good")))}
	for id, files := range map[string][]backup.File{"20261216-030000": nil, "20261217-030000": {file}} {
		m := backup.Manifest{ID: id, Tables: []backup.Table{{Name: "temp", Shards: []backup.Shard{{Files: files}}}}}
		require.NoError(t, m.Write(ctx, at))
	}

	require.NoError(t, at.Put(ctx, backup.ObjectOf(file.SHA256, nil), 4, strings.NewReader("good")))
	var told [2]int64
	result, err := verify.Backup(ctx, url, verify.Options{Progress: func(read, total int64) { told = [2]int64{read, total} }})
	require.NoError(t, err)
	require.Equal(t, verify.Result{ID: "20261217-030000", Bytes: 4}, result)
	require.Equal(t, [2]int64{4, 4}, told)

	require.NoError(t, at.Put(ctx, backup.ObjectOf(file.SHA256, nil), 4, strings.NewReader("gold")))
	_, err = verify.Backup(ctx, url, verify.Options{})
	require.ErrorIs(t, err, backup.ErrDamaged)
	_, err = verify.Backup(ctx, url, verify.Options{ID: "20261216-030000"})
	require.NoError(t, err, "the older backup does not have the file")

	_, err = verify.Backup(ctx, "file:nightly", verify.Options{})
	require.ErrorIs(t, err, client.ErrInvalidArgument)
}

func ExampleBackup() {
	result, err := verify.Backup(context.Background(), "file:///srv/backups/nightly", verify.Options{})
	if err != nil {
		log.Panic(err)
	}
	log.Printf("backup %s is intact: %d bytes", result.ID, result.Bytes)
}
