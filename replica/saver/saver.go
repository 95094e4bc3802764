// Package saver copies shards of a node into backups. The leading meta server asks for each
// shard, again and again until it is there; what nobody asks about any more is given up.
//
// A copy takes a checkpoint of the replica, hashes its files, and uploads those that the store does
// not have yet. The result is a backup.Shard, which the meta server puts into the manifest.
package saver

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// patience is how long a copy, running or finished, is kept without being polled.
const patience = 20 * time.Second

// Source is a replica.
type Source interface {
	Copy(ctx context.Context, index uint64) (*shard.Copy, error)
	Slots() key.Slots
}

// Options of a Saver.
type Options struct {
	Jobs *jobs.Scheduler
	Open func(url string) (store.Store, error)
	Key  []byte // that names of files are made with, see backup.ObjectOf
	Node string // address, for the manifest
	Log  *logrus.Entry
}

// ID names a copy.
type ID struct {
	Backup       string
	Table, Shard int32
	// Cut, if not 0, says that the copy is made from the checkpoint that Pin has taken.
	Cut int64
}

// Status is how far a copy is.
type Status struct {
	Done, Total, Sent int64 // bytes; of those done, some were there already
	// Shard is set once the copy is complete, and Err once it has failed.
	Shard *backup.Shard
	Err   error
}

// Saver copies shards. The zero value is not ready, see New.
type Saver struct {
	o     Options
	tasks *jobs.Group[ID, *task]
	wait  func(bytes int, stop <-chan struct{}) bool // paces uploads

	mu   sync.Mutex
	pins map[ID]*checkpoint // until a task takes them over
}

// task is a copy that is queued, running or finished. Saver.mu guards its status.
type task struct {
	s *Saver
	// The arguments of the first call of Save.
	url     string
	r       Source
	dir     string
	index   uint64
	db      *checkpoint // nil until it is taken; of the task's goroutine
	status  Status
	unasked *time.Timer // gives it up
}

// New makes a Saver. Close it.
func New(o Options) *Saver {
	return &Saver{o: o, tasks: jobs.NewGroup[ID, *task](o.Jobs, jobs.Backup), wait: o.Jobs.Pacer(jobs.Backup).Wait, pins: map[ID]*checkpoint{}}
}

// Save starts to copy a shard to the store at url, or returns the progress of the copy with this
// id. It does not wait. The copy includes the log up to index at least; dir is the replica's
// directory.
//
// The caller must poll more often than patience, or the copy is cancelled. A failure is reported
// once, and the next call starts again.
func (s *Saver) Save(id ID, url string, r Source, dir string, index uint64) Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.tasks.Get(id)
	if t == nil {
		if s.pins[id] == nil && id.Cut != 0 {
			return Status{Err: errNoPin}
		}
		t = &task{s: s, url: url, r: r, dir: dir, index: index, db: s.pins[id]}
		subject := fmt.Sprintf("%d.%d into %s", id.Table, id.Shard, id.Backup)
		_, ok := s.tasks.Start(id, subject, t, func(ctx context.Context) { s.run(ctx, id, t) }, t.fail)
		if !ok {
			return Status{Err: errors.New("the server is stopping")}
		}
		delete(s.pins, id)
		t.unasked = time.AfterFunc(patience, func() { s.giveUp(t) })
	}
	t.unasked.Reset(patience)
	status := t.status
	if status.Err != nil {
		s.giveUp(t)
	}
	return status
}

// giveUp cancels and forgets a task. A newer one with the same id is left alone.
func (s *Saver) giveUp(t *task) {
	s.tasks.Keep(func(_ ID, other *task, _ bool) bool { return other != t })
}

// Close gives up what is under way.
func (s *Saver) Close() {
	s.mu.Lock()
	s.tasks.Keep(func(_ ID, t *task, _ bool) bool {
		t.unasked.Stop()
		return false
	})
	pins := s.pins
	s.pins = map[ID]*checkpoint{}
	s.mu.Unlock()
	for _, db := range pins {
		db.Release()
	}
	s.tasks.Wait()
}

// run makes the copy and leaves the result for the next poll. Unless it is pinned, the checkpoint is
// taken only now, so queued tasks hold on to no disk space.
func (s *Saver) run(ctx context.Context, id ID, t *task) {
	defer t.release()
	if ctx.Err() != nil {
		return
	}
	log := s.o.Log.WithField("backup", id.Backup).WithField("shard", fmt.Sprintf("%d.%d", id.Table, id.Shard))
	begin := time.Now()
	out, err := t.run(ctx)
	s.mu.Lock()
	t.status.Err, t.status.Shard = err, out
	if out != nil {
		out.Number = id.Shard
	}
	sent := t.status.Sent
	s.mu.Unlock()
	if err != nil {
		log.WithError(err).Warn("shard backup failed")
		return
	}
	log.WithFields(logrus.Fields{"sent_bytes": sent, "duration": time.Since(begin).String()}).Info("shard backup finished")
}

// fail leaves an error for the next poll.
func (t *task) fail(err error) {
	t.s.mu.Lock()
	defer t.s.mu.Unlock()
	t.status.Err = err
}

// run uploads a checkpoint of the replica. Files that a failed attempt has uploaded stay in the
// store: the next attempt skips them, or else they are collected as garbage.
func (t *task) run(ctx context.Context) (*backup.Shard, error) {
	to, err := t.s.o.Open(t.url)
	if err == nil { // this server may have missed the meta leader's probe
		err = store.CheckKey(ctx, to, store.Mark)
	}
	if err != nil {
		return nil, err
	}
	if t.db == nil {
		if t.db, err = takeCheckpoint(ctx, t.r, t.index); err != nil {
			return nil, err
		}
	}
	db := t.db
	defer t.release()
	files, err := t.files(ctx, db.Copy)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		if err := t.send(ctx, to, db.Dir, f); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, diagnose(ctx, db.Copy, f.Name, err))
		}
		_ = fsys.Remove(filepath.Join(db.Dir, f.Name)) // to pin it no longer; release tries again
	}
	return &backup.Shard{
		Slots: db.slots, Node: t.s.o.Node, UntilMS: db.UntilMS, At: db.At, Transacts: db.Transacts,
		Indexed: db.Indexed, IndexLevel: db.IndexLevel, Files: files,
	}, nil
}

// diagnose verifies a file that could not be hashed or uploaded, which tells the replica if it is damaged. It adds
// what it finds to err.
func diagnose(ctx context.Context, db *shard.Copy, name string, err error) error {
	if ctx.Err() != nil {
		return err
	}
	return errors.Join(err, db.Verify(name))
}

func (t *task) release() {
	if t.db != nil {
		t.db.Release()
		t.db = nil
	}
}

func (t *task) note(change func(*Status)) {
	t.s.mu.Lock()
	change(&t.status)
	t.s.mu.Unlock()
}

// send puts a file into the store, unless an earlier backup has.
func (t *task) send(ctx context.Context, to store.Store, dir string, f backup.File) error {
	sent, err := f.Upload(ctx, to, t.s.o.Key, func() (io.ReadCloser, error) {
		in, err := fsys.Open(filepath.Join(dir, f.Name))
		return &paced{ctx: ctx, r: in, wait: t.s.wait, left: f.Size, sum: f.SHA256, hash: sha256.New()}, err
	})
	if err != nil {
		return err
	}
	if sent {
		t.note(func(s *Status) { s.Sent += f.Size })
	}
	t.note(func(s *Status) {
		s.Done += f.Size
		jobs.Progress(ctx, s.Done, s.Total)
	})
	return nil
}

// piece is how much is read and hashed without a pause. It takes a processor a fraction of a millisecond.
const piece = 128 << 10

// paced rate-limits an upload and hashes it again on the way. If the content does not match sum,
// the last read fails, so that the object is not created. Later backups trust any object of
// the right size, so wrong content would go unnoticed until it is verified or restored.
type paced struct {
	ctx  context.Context
	r    io.ReadCloser
	wait func(int, <-chan struct{}) bool
	left int64
	sum  string
	hash hash.Hash
}

func (p *paced) Close() error { return p.r.Close() }

func (p *paced) Read(b []byte) (int, error) {
	began := time.Now()
	n, err := p.r.Read(b[:min(len(b), piece)])
	p.hash.Write(b[:n])
	if jobs.Pace(p.ctx, 0, began) != nil || n > 0 && !p.wait(n, p.ctx.Done()) {
		return 0, p.ctx.Err()
	}
	// Stores may stop reading at the announced size.
	if p.left -= int64(n); n > 0 && p.left <= 0 && hex.EncodeToString(p.hash.Sum(nil)) != p.sum {
		return 0, errors.New("the file's contents differ from an earlier read: the disk may be damaged")
	}
	return n, err
}

// sumsFile keeps the hashes of files that do not change, in the directory of the replica. It has a
// line of JSON and a line with its checksum, without which damage to this file could not be told
// from damage to a table.
const sumsFile = "SUMS"

func withCRC(line []byte) []byte {
	return fmt.Appendf(nil, "%s\n%08x\n", line, crc32.ChecksumIEEE(line))
}

// files lists the files of a checkpoint with their hashes. Table files never change, so their
// hashes are cached in sumsFile from one backup to the next.
//
// A cached hash is kept even if an upload contradicts it. The file has then most likely been
// damaged since, and hashing it again would put the damage into the backup.
//
// A file is verified when it is first hashed, and after the hash, so that no damage falls between
// this check and that of the upload.
func (t *task) files(ctx context.Context, db *shard.Copy) ([]backup.File, error) {
	entries, err := fsys.ReadDir(db.Dir)
	if err != nil {
		return nil, err
	}
	known, next := t.sums(), map[string]string{}
	var files []backup.File
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return nil, err
		}
		f := backup.File{Name: e.Name(), Size: info.Size()}
		mark := markOf(info)
		if f.SHA256 = known[mark]; len(f.SHA256) != 2*sha256.Size {
			if f.SHA256, err = hashOf(ctx, filepath.Join(db.Dir, f.Name)); err != nil {
				return nil, diagnose(ctx, db, f.Name, err)
			}
			began := time.Now()
			if err := cmp.Or(db.Verify(f.Name), jobs.Pace(ctx, 0, began)); err != nil {
				return nil, err
			}
		}
		if filepath.Ext(f.Name) == ".sst" {
			next[mark] = f.SHA256
		}
		files = append(files, f)
		t.note(func(s *Status) { s.Total += f.Size })
	}
	text, _ := json.Marshal(next) // plain data always marshals
	if err := durable.ReplaceFile(filepath.Join(t.dir, sumsFile), withCRC(text)); err != nil {
		t.s.o.Log.WithError(err).Warn("cannot save the cache of file hashes")
	}
	return files, nil
}

// markOf returns a file's key in the cache of hashes: inode, size and modification time. A
// checkpoint hard-links table files, so the key is the same in every checkpoint.
func markOf(info fs.FileInfo) string {
	inode := uint64(0)
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		inode = st.Ino
	}
	return fmt.Sprintf("%d-%d-%d", inode, info.Size(), info.ModTime().UnixNano())
}

// sums loads the cache of hashes. A missing or corrupt file only means that everything is hashed
// again.
func (t *task) sums() map[string]string {
	known := map[string]string{}
	text, _ := fsys.ReadFile(filepath.Join(t.dir, sumsFile))
	line, _, _ := bytes.Cut(text, []byte("\n"))
	if !bytes.Equal(text, withCRC(line)) || json.Unmarshal(line, &known) != nil {
		return nil
	}
	return known
}

func hashOf(ctx context.Context, path string) (string, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	for h, buf := sha256.New(), make([]byte, piece); ; {
		began := time.Now()
		n, err := f.Read(buf)
		if h.Write(buf[:n]); errors.Is(err, io.EOF) {
			return hex.EncodeToString(h.Sum(nil)), nil
		}
		if err := cmp.Or(err, jobs.Pace(ctx, n, began)); err != nil {
			return "", err
		}
	}
}
