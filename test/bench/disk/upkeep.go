//go:build linux

package main

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// backupResult has the bytes that two backups have uploaded, and those overwritten between them.
type backupResult struct {
	First   int64 `json:"first"`
	Changed int64 `json:"changed"`
	Second  int64 `json:"second"`
}

// backup copies the table, overwrites a hundredth of it, and copies it again.
func (t *trial) backup(ctx context.Context) error {
	stored := func() (int64, error) {
		cmd := exec.CommandContext(ctx, t.o.arion, "backup", "create", "file:bench", table, "--wait", "--yes", "--meta", t.cluster.Meta())
		if out, err := cmd.CombinedOutput(); err != nil {
			return 0, fmt.Errorf("backup: %w: %s", err, out)
		}
		return filesBelow(t.backupDir, "*").bytes(), nil
	}
	first, err := stored()
	if err != nil {
		return err
	}
	changed, err := t.run(ctx, "overwrites of 1 %", "set", "--in-flight", t.result.inFlight(), "--duration", "1h",
		"--operations", strconv.Itoa(max(1, t.result.Records/100)))
	if err == nil {
		err = t.watch.AwaitRest(ctx, t.o.duration)
	}
	if err != nil {
		return err
	}
	both, err := stored()
	if err == nil {
		t.result.Backup = &backupResult{First: first, Changed: changed.BytesWritten, Second: both - first}
	}
	return err
}

// idleResult is what a server does without requests: with the table of the case, and with another whose
// records have all expired.
type idleResult struct {
	Seconds   float64 `json:"seconds"`   // from the last expiry until Left is a hundredth of Expired, or patience
	Rewritten int64   `json:"rewritten"` // bytes of the first table's files
	Expired   int64   `json:"expired"`
	Left      int64   `json:"left"`
}

func (t *trial) idle(ctx context.Context) error {
	const (
		expiring     = "expiring"
		mostBytes    = 256 << 20
		ttl, timeout = 30 * time.Second, 15 * time.Minute
	)
	r, own := t.result, filesBelow(t.dataDir, tableFiles)
	if err := t.cluster.CreateTable(ctx, expiring, 0, 1); err != nil {
		return err
	}
	load, err := t.cluster.Bench(ctx, expiring, "load", "--in-flight", r.inFlight(), "--ttl", ttl.String(),
		"--records", strconv.Itoa(min(r.Records, mostBytes/(r.ValueBytes+recordOverhead))), "--value-size", strconv.Itoa(r.ValueBytes))
	if err != nil {
		return err
	}
	// Records in the memtable count as left until it has been flushed, which takes minutes without writes.
	expiry := time.Now().Add(ttl)
	for {
		now := filesBelow(t.dataDir, tableFiles)
		r.Idle = &idleResult{
			Seconds: time.Since(expiry).Seconds(), Rewritten: own.without(now).bytes(), Expired: load.BytesWritten, Left: now.outside(own).bytes(),
		}
		if waited := time.Since(expiry); waited > timeout || waited > idleFlush && r.Idle.Left <= r.Idle.Expired/100 {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

// idleFlush is when the engine has surely flushed the memtable of an idle table.
const idleFlush = 3 * time.Minute

const tableFiles = "*.sst"

// files has sizes by path.
type files map[string]int64

// filesBelow lists the files whose names match a pattern. They come and go meanwhile, so errors are ignored.
func filesBelow(dir, pattern string) files {
	all := files{}
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, _ error) error {
		if matches, _ := filepath.Match(pattern, filepath.Base(path)); matches && entry != nil && entry.Type().IsRegular() {
			if info, err := entry.Info(); err == nil {
				all[path] = info.Size()
			}
		}
		return nil
	})
	return all
}

func (f files) bytes() (sum int64) {
	for _, size := range f {
		sum += size
	}
	return sum
}

// without returns the files that others lacks.
func (f files) without(others files) files {
	rest := maps.Clone(f)
	maps.DeleteFunc(rest, func(path string, _ int64) bool { _, there := others[path]; return there })
	return rest
}

// outside returns the files in directories in which others has none.
func (f files) outside(others files) files {
	dirs := map[string]bool{}
	for path := range others {
		dirs[filepath.Dir(path)] = true
	}
	rest := maps.Clone(f)
	maps.DeleteFunc(rest, func(path string, _ int64) bool { return dirs[filepath.Dir(path)] })
	return rest
}
