// These tests copy and compare megabytes in one goroutine, which takes minutes under the race detector.

//go:build !race

package raft

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/snapfile"
	"github.com/arionkv/arion/internal/raft/wal"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/skip"
)

// The raft directories of the cluster "arion" that testdata/format1/README.md describes.
const (
	formerMeta         = "meta"
	formerMetaReceived = "meta-received"
	formerReplica      = "replica"
)

type archived struct {
	*tar.Header
	content []byte
}

var formerArchives sync.Map // []archived by name

func readArchive(t *testing.T, name string) (files []archived) {
	if cached, found := formerArchives.Load(name); found {
		return cached.([]archived)
	}
	file, err := os.Open(filepath.Join("testdata/format1", name+".tar.gz"))
	require.NoError(t, err)
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	require.NoError(t, err)
	for r := tar.NewReader(unzipped); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			formerArchives.Store(name, files)
			return files
		}
		require.NoError(t, err)
		content := make([]byte, header.Size)
		_, err = io.ReadFull(r, content)
		require.NoError(t, err)
		files = append(files, archived{header, content})
	}
}

// unpackFormer durably writes a raft directory of the former format to dir.
func unpackFormer(t *testing.T, name, dir string) string {
	for _, f := range readArchive(t, name) {
		switch path := filepath.Join(dir, f.Name); f.Typeflag {
		case tar.TypeDir:
			require.NoError(t, durable.MkdirAll(path, 0o755))
		case tar.TypeSymlink:
			require.NoError(t, errors.Join(fsys.Symlink(f.Linkname, path), durable.SyncDir(dir)))
		default:
			require.NoError(t, durable.ReplaceFile(path, f.content))
		}
	}
	return dir
}

// filesBelow describes all files and links below dir. Unfinished replacements mean nothing, and are left out.
func filesBelow(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	require.NoError(t, fsys.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasSuffix(path, durable.TmpSuffix) {
			return err
		}
		var content []byte
		if e.Type().IsRegular() {
			content, err = fsys.ReadFile(path)
		}
		files[strings.TrimPrefix(path, dir+"/")] = fmt.Sprint(len(content), crc32.ChecksumIEEE(content))
		return err
	}))
	return files
}

// replicaContent is all that a raft directory holds of a replica.
type replicaContent struct {
	stored  wal.Stored
	entries uint32 // their checksum
	state   string // in its snapshot file
}

// directoryContent is all that a conversion has to keep.
type directoryContent struct {
	replicas map[proto.ID]replicaContent
	removed  []proto.ID
}

func logContent(t *testing.T, log *wal.Store, id proto.ID) (c replicaContent) {
	c.stored, _ = log.Describe(id.ShardID, id.ReplicaID)
	require.NoError(t, log.Scan(id.ShardID, id.ReplicaID, 0, func(e *proto.Entry) error {
		c.entries = crc32.Update(c.entries, crc32.IEEETable, e.AppendTo(nil))
		return nil
	}))
	return c
}

// formerContent reads a directory of the former format, without any of the code that converts it.
func formerContent(t *testing.T, dir string) directoryContent {
	log, err := wal.OpenReadOnly(durable.Glob(dir, "host/*/log")[0])
	require.NoError(t, err)
	content := directoryContent{replicas: map[proto.ID]replicaContent{}}
	for _, id := range log.Replicas() {
		c := logContent(t, log, id)
		for _, path := range durable.Glob(dir, fmt.Sprintf("host/*/*/snapshot-%d-%d/*%X/*.gbsnap", id.ShardID, id.ReplicaID, c.stored.Snapshot.Index)) {
			file, err := fsys.ReadFile(path)
			require.NoError(t, err)
			c.state = string(file[1024+16 : len(file)-4-16]) // they have one block
		}
		content.replicas[id] = c
	}
	for _, path := range durable.Glob(dir, "host/*/*/*/DELETED.dragonboat") {
		var id proto.ID
		_, err := fmt.Sscanf(filepath.Base(filepath.Dir(path)), "snapshot-%d-%d", &id.ShardID, &id.ReplicaID)
		require.NoError(t, err)
		content.removed = append(content.removed, id)
	}
	require.NoError(t, log.Close())
	return content
}

// requireConverted opens a directory, gives each replica its snapshot as a start does, and compares.
func requireConverted(t *testing.T, dir string, owner Target, want directoryContent) {
	h, err := openFiles(dir, "arion", owner)
	require.NoError(t, err)
	defer func() { require.NoError(t, h.wal.Close()) }()
	got := map[proto.ID]replicaContent{}
	for _, id := range h.wal.Replicas() {
		c, state := logContent(t, h.wal, id), new(joinedCommands)
		m, err := h.InMemory(id.ShardID, id.ReplicaID, state)
		require.NoError(t, err)
		require.NoError(t, h.installFormer(id, c.stored.Snapshot, m))
		m.Discard()
		c.state = state.text
		got[id] = c
		require.False(t, h.wasRemoved(id))
	}
	require.Equal(t, want.replicas, got)
	for _, id := range want.removed {
		require.True(t, h.wasRemoved(id))
	}
	for name := range filesBelow(t, dir) {
		require.Regexp(t, `^(settings\.json|peers\.json|host/\d+/(log/.*|removed/.*|snapshots/.*\.state))$`, name)
	}
	s, _, err := readSettings(dir)
	require.NoError(t, err)
	require.Equal(t, settings{Format: 3, Started: true, Owner: owner}, s)
}

func TestConversionKeepsEverything(t *testing.T) {
	for name, want := range map[string]struct {
		raftAddress, stateBegins string
		removed                  int
	}{
		formerMeta:         {"127.0.0.1:24601", "\x01", 0},
		formerMetaReceived: {"127.0.0.1:24603", "\x01", 0},
		formerReplica:      {"127.0.0.1:24803", "ARSN", 1},
	} {
		t.Run(name, func(t *testing.T) {
			dir := unpackFormer(t, name, t.TempDir())
			content := formerContent(t, dir)
			require.Len(t, content.removed, want.removed)
			withState := 0
			for _, c := range content.replicas {
				if c.state != "" {
					withState++
					require.True(t, strings.HasPrefix(c.state, want.stateBegins))
					require.Len(t, c.stored.Snapshot.Members.Voting, 3)
					require.Positive(t, c.stored.Snapshot.DataIndex)
				}
			}
			require.Equal(t, 1, withState)
			owner, err := formerOwner(dir)
			require.NoError(t, err)
			book, err := OpenAddressBook(dir)
			require.NoError(t, err)
			require.Equal(t, want.raftAddress, book.Lookup(owner))

			require.True(t, NeedsConversion(dir))
			for range 2 {
				require.NoError(t, Convert(dir))
				require.False(t, NeedsConversion(dir))
				requireConverted(t, dir, owner, content)
			}
		})
	}
}

// After a crash a directory is either as the earlier release left it, or opens without further consent.
func TestConversionSurvivesACrashAtEveryStep(t *testing.T) {
	skip.IfShort(t)
	for _, name := range []string{formerMetaReceived, formerReplica} {
		t.Run(name, func(t *testing.T) {
			original := unpackFormer(t, name, t.TempDir())
			content, files := formerContent(t, original), filesBelow(t, original)
			owner, err := formerOwner(original)
			require.NoError(t, err)
			atEveryCrash(t, func(t *testing.T, dir string) { unpackFormer(t, name, dir) }, func(t *testing.T, dir string) {
				require.NoError(t, Convert(dir))
				requireConverted(t, dir, owner, content)
			}, func(t *testing.T, dir string) {
				if NeedsConversion(dir) {
					require.Equal(t, files, filesBelow(t, dir))
					require.NoError(t, Convert(dir))
				}
				requireConverted(t, dir, owner, content)
			})
		})
	}
}

func TestConversionGoesOnAfterADiskError(t *testing.T) {
	d, dir := simulatedDir(t, 1)
	content := formerContent(t, unpackFormer(t, formerReplica, dir))
	owner, err := formerOwner(dir)
	require.NoError(t, err)
	d.SetCapacity(1)
	require.ErrorIs(t, Convert(dir), syscall.ENOSPC)
	require.True(t, NeedsConversion(dir))
	d.SetCapacity(0)

	blocker := deploymentsIn(dir)[0].path(removedDir)
	require.NoError(t, fsys.WriteFile(blocker, nil, 0o600))
	require.ErrorContains(t, Convert(dir), "will resume at the next start")
	require.NoError(t, fsys.Remove(blocker))
	requireConverted(t, dir, owner, content)
}

func TestOpenRefusesAnUnconvertedDirectory(t *testing.T) {
	o := testOptions(t, unpackFormer(t, formerReplica, t.TempDir()), ports.Address(t))
	before := filesBelow(t, o.Dir)
	_, err := Open(o)
	require.ErrorIs(t, err, ErrNotConverted)
	require.ErrorContains(t, err, "--convert")
	require.Equal(t, err, CheckConverted(o.Dir))
	require.Equal(t, before, filesBelow(t, o.Dir))
}

func TestDamagedDirectoryIsNotConverted(t *testing.T) {
	skip.IfShort(t)
	flip := func(at int) func(string) error {
		return func(path string) error {
			content, err := os.ReadFile(path)
			if len(content) > at {
				content[at] ^= 1
			}
			return errors.Join(err, os.WriteFile(path, content, 0o600))
		}
	}
	const snapshots = "host/*/*/*/*/*.gbsnap"
	for name, tc := range map[string]struct {
		archive, pattern string
		damage           func(path string) error
		want             string
	}{
		"owner":             {formerReplica, formerOwnerFile, flip(20), "NODEHOST.ID is damaged"},
		"no owner":          {formerReplica, formerOwnerFile, os.Remove, "NODEHOST.ID"},
		"log":               {formerReplica, "host/*/log/*.log", flip(4096 + 200), "raft log is damaged"},
		"no log":            {formerReplica, "host/*/log", os.RemoveAll, "the log is missing"},
		"snapshot of shard": {formerReplica, snapshots, flip(2000), ".gbsnap is damaged"},
		"catalog":           {formerMetaReceived, snapshots, flip(2000), ".gbsnap is damaged"},
		"no catalog":        {formerMetaReceived, snapshots, os.Remove, "catalog at index"},
		"catalog cut": {formerMetaReceived, snapshots, func(path string) error { return os.Truncate(path, 2000) },
			"truncated"},
		"catalog cut to nil": {formerMetaReceived, snapshots,
			func(path string) error { return os.Truncate(path, snapfile.EmptyFormerSize) }, "truncated"},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			sound, dir := unpackFormer(t, formerMetaReceived, root+"/sound"), unpackFormer(t, tc.archive, root+"/damaged")
			for _, path := range durable.Glob(dir, tc.pattern) {
				require.NoError(t, tc.damage(path))
			}
			before := filesBelow(t, root)
			err := Convert(sound, dir)
			require.ErrorContains(t, err, dir+" cannot be converted, and is unchanged")
			require.ErrorContains(t, err, tc.want)
			require.Equal(t, before, filesBelow(t, root))
		})
	}
}

func TestUnfinishedFirstStartIsConverted(t *testing.T) {
	o := testOptions(t, t.TempDir(), ports.Address(t))
	require.NoError(t, Convert(o.Dir, filepath.Join(o.Dir, "missing")))
	require.Empty(t, filesBelow(t, o.Dir))

	require.NoError(t, os.WriteFile(filepath.Join(o.Dir, settingsFile), []byte(`{"format":1,"started":false}`), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(o.Dir, formerOwnerFile), []byte("torn"), 0o600))
	require.NoError(t, Convert(o.Dir))
	reopen(t, o)
	require.NoFileExists(t, filepath.Join(o.Dir, formerOwnerFile))
}

// A shard may have installed its snapshot just before the earlier release was stopped.
func TestFormerSnapshotThatIsNotNeededIsDeleted(t *testing.T) {
	dir := unpackFormer(t, formerReplica, t.TempDir())
	owner, err := formerOwner(dir)
	require.NoError(t, errors.Join(err, Convert(dir)))
	h, err := openFiles(dir, "arion", owner)
	require.NoError(t, err)
	defer func() { require.NoError(t, h.wal.Close()) }()
	files := func() []string { return durable.Glob(dir, "host/*/snapshots/*.gbsnap") }
	require.Len(t, files(), 1)
	for _, id := range h.wal.Replicas() {
		stored, _ := h.wal.Describe(id.ShardID, id.ReplicaID)
		state := new(joinedCommands)
		m, err := h.InMemory(id.ShardID, id.ReplicaID, state)
		require.NoError(t, err)
		applyText(t, m, stored.Snapshot.DataIndex, "present")
		require.NoError(t, h.installFormer(id, stored.Snapshot, m))
		require.Equal(t, "present", state.text)
	}
	require.Empty(t, files())
}
