// Package verify checks a backup by reading it from its store. It needs no cluster, but the program must
// have access to the store and to the encryption key. It is apart from package admin so that other
// programs do not compile a client of S3.
package verify

import (
	"context"
	"strings"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	_ "github.com/arionkv/arion/backup/store/s3" // backups may lie there
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// Options say which backup to read, and how. All are optional.
type Options struct {
	ID      string // the default is the newest
	KeyFile string // the servers' backup.key_file, if backups are encrypted
	// Progress is told how many bytes have been read, and how many there are.
	Progress func(read, total int64)
}

// Result describes the backup that was read.
type Result struct {
	ID    string
	Bytes int64
}

// Backup reads all files of a backup in the store at url, and the changes archived since. It returns all
// that is wrong with them in one error. It proves that the store has what was uploaded, and not that the
// replicas were sound. A directory is named by its absolute path, as in file:///srv/backups.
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
