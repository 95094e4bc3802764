// Package verify checks a backup by reading it from its store. It does not need a cluster, but the program
// must have access to the store and to the encryption key. It is separate from package admin so that other
// programs do not have to compile an S3 client.
package verify

import (
	"context"
	"strings"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	_ "github.com/arionkv/arion/backup/store/s3" // registers the driver for backups in S3
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// Options select the backup to read, and how to read it. All fields are optional.
type Options struct {
	ID      string // the backup's ID; the default is the newest backup
	KeyFile string // the servers' backup.key_file, if backups are encrypted
	// Progress is called with the number of bytes read so far and the total number of bytes.
	Progress func(read, total int64)
}

// Result describes the backup that was read.
type Result struct {
	ID    string
	Bytes int64
}

// Backup reads all files of a backup in the store at url, and the changes that were archived after it. It
// returns all the problems that it finds in a single error. Success proves that the store contains what was
// uploaded, but not that the replicas were intact when they were backed up. A directory must be given as an
// absolute path, as in file:///srv/backups.
func Backup(ctx context.Context, url string, o Options) (r Result, err error) {
	key, err := store.ReadKey(o.KeyFile)
	if err != nil {
		return r, err
	}
	if name, ok := strings.CutPrefix(url, "file:"); ok && !strings.HasPrefix(name, "/") {
		return r, &admin.Failure{Kind: client.ErrInvalidArgument,
			What: url +
				" is relative to the servers' backup.dir, but this command reads from the local machine: use file:///DIR/" +
				name + " with that directory as DIR"}
	}
	at, err := store.Options{Dir: "/", Key: key}.Open(url)
	if r.ID = o.ID; err == nil && r.ID == "" {
		r.ID, err = backup.Latest(ctx, at)
	}
	if err != nil {
		return r, err
	}
	m, err := backup.Read(ctx, at, r.ID)
	if err != nil {
		return r, err
	}
	total := m.Bytes()
	err = m.Verify(ctx, at, key, func(n int64) {
		if r.Bytes += n; o.Progress != nil {
			o.Progress(r.Bytes, total)
		}
	})
	return r, err
}
