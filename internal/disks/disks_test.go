package disks

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/identity"
)

// newNode returns the directory and the id of a node, and empty directories of the given names.
func newNode(t *testing.T, names ...string) (home string, id identity.ID, dirs []string) {
	root := t.TempDir()
	for _, name := range names {
		dirs = append(dirs, filepath.Join(root, name))
		require.NoError(t, os.MkdirAll(filepath.Join(root, name), 0o755))
	}
	home = filepath.Join(root, "home")
	own, err := identity.Open(home, identity.RoleReplica, "c")
	require.NoError(t, err)
	return home, own.NodeID, dirs
}

func mustOpen(t *testing.T, home string, id identity.ID, listed ...string) *Layout {
	t.Helper()
	l, err := Open(home, id, listed)
	require.NoError(t, err)
	return l
}

func inUse(l *Layout) (tags []string) {
	for _, d := range l.Disks() {
		if !d.Removed {
			tags = append(tags, d.Tag)
		}
	}
	return tags
}

func put(t *testing.T, l *Layout, replica, tag string) {
	require.NoError(t, l.EditPlaces(func(places map[string]Place) error {
		places[replica] = Place{Disk: tag}
		return nil
	}))
}

func formatOf(t *testing.T, home string) int {
	own, err := identity.Open(home, identity.RoleReplica, "c")
	require.NoError(t, err)
	return own.Format
}

func TestOneDiskLeavesTheDirectoryAsOlderBuildsKnowIt(t *testing.T) {
	home, id, dirs := newNode(t, "a")
	started, err := identity.Open(home, identity.RoleReplica, "c")
	require.NoError(t, err)
	l := mustOpen(t, home, id, home)
	put(t, l, "r", HomeTag)
	require.NoFileExists(t, filepath.Join(home, identity.DisksFile))
	require.Equal(t, identity.Format, formatOf(t, home))

	_, err = l.Add(dirs[0])
	require.NoError(t, err)
	_, err = started.Begin(home, 0)
	require.NoError(t, err)
	require.Equal(t, identity.DisksFormat, formatOf(t, home), "a later write must not lower it")
	l = mustOpen(t, home, id)
	require.Equal(t, []string{HomeTag, "a"}, inUse(l), "an added disk needs no setting")
	require.True(t, l.Holds(HomeTag))
}

func TestListedDisksGetTagsAndReplaceTheOwnDirectory(t *testing.T) {
	home, id, dirs := newNode(t, "1/arion", "2/arion", "3", "data")
	l := mustOpen(t, home, id, dirs[0], dirs[1], "fast:"+dirs[2], dirs[3]+"/")
	require.Equal(t, []string{"arion", "disk2", "fast", "disk4"}, inUse(l))
}

func TestMissingDiskIsNeverTakenForAnEmptyOne(t *testing.T) {
	home, id, dirs := newNode(t, "a", "b")
	put(t, mustOpen(t, home, id, dirs...), "r", "a")
	require.NoError(t, os.Rename(dirs[0], dirs[0]+".away"))
	require.NoError(t, os.Mkdir(dirs[0], 0o755))

	l := mustOpen(t, home, id, dirs...)
	a, _ := l.Disk("a")
	require.ErrorContains(t, l.Probe(a), "not mounted")
	_, err := l.Add(dirs[0])
	require.ErrorContains(t, err, "remove_disk")
	require.NoError(t, l.Remove("a", true))
	require.Equal(t, []string{"b"}, inUse(mustOpen(t, home, id, dirs...)), "the setting does not bring it back")
	require.False(t, holdsFiles(dirs[0]))

	added, err := l.Add(dirs[0])
	require.NoError(t, err)
	require.Equal(t, "a", added.Tag)
	require.NotEqual(t, a.ID, added.ID)
}

func TestDisksAreKnownByTheirLabels(t *testing.T) {
	home, id, dirs := newNode(t, "a", "b")
	mustOpen(t, home, id, dirs...)
	for _, rename := range [][2]string{{dirs[0], dirs[0] + "x"}, {dirs[1], dirs[0]}, {dirs[0] + "x", dirs[1]}} {
		require.NoError(t, os.Rename(rename[0], rename[1]))
	}
	l := mustOpen(t, home, id, dirs...)
	a, _ := l.Disk("a")
	require.Equal(t, dirs[1], a.Dir)
	require.NoError(t, l.Probe(a))

	other, otherID, _ := newNode(t)
	_, err := Open(other, otherID, dirs)
	require.ErrorContains(t, err, "check that node.dir is correct and mounted")
}

func TestWhatCannotBeAddedOrRemoved(t *testing.T) {
	home, id, dirs := newNode(t, "a", "used/by-others", "empty")
	l := mustOpen(t, home, id, dirs[0])
	require.NoError(t, os.Symlink(dirs[0], dirs[0]+"-link"))
	for text, want := range map[string]string{
		"":                    "must not be empty",
		"tag:":                "must not be empty",
		"relative":            "absolute",
		"(log):" + dirs[2]:    "not a valid disk tag",
		"a:" + dirs[2]:        "another disk",
		"data:" + dirs[2]:     "another disk",
		"b:" + dirs[0]:        "already",
		dirs[0] + "-link":     "or is a copy of it",
		dirs[2] + "/missing":  "does not exist",
		filepath.Dir(dirs[1]): "not empty",
	} {
		_, err := l.Add(text)
		require.ErrorContains(t, err, want, text)
	}
	require.ErrorContains(t, l.Remove("a", false), "last disk")
	require.ErrorContains(t, l.Remove("b", false), "no disk")
	require.Equal(t, []string{"a"}, inUse(l))
	require.False(t, holdsFiles(dirs[2]))
}

func TestStoredFormats(t *testing.T) {
	l, err := Read("testdata/format1")
	require.NoError(t, err)
	require.Equal(t, []Disk{{Tag: HomeTag, Dir: "testdata/format1", Removed: true}, {Tag: "ssd", ID: 0xbb, Dir: "testdata/format1/ssd"}}, l.Disks())
	require.Equal(t, map[string]Place{"2.0.1-4000000000002000": {Disk: "ssd", TableNumber: 7, Leftover: HomeTag}}, l.Places())
	require.NoError(t, l.Present(l.Disks()[1]))
	require.Equal(t, identity.DisksFormat, formatOf(t, "testdata/format1"))

	home := t.TempDir()
	for content, want := range map[string]string{`{"format":2}`: "newer release", `{"format":1}`: "damaged", `{`: "damaged"} {
		require.NoError(t, os.WriteFile(filepath.Join(home, identity.DisksFile), []byte(content), 0o600))
		_, err := Read(home)
		require.ErrorContains(t, err, want)
	}
}

func TestLogIsNeverBegunAnewOrMoved(t *testing.T) {
	home, _, dirs := newNode(t, "first", "second")
	raft := func(dir string) string { return filepath.Join(dir, identity.RaftDir) }
	require.ErrorContains(t, PlaceLog(home, dirs[0]+"/missing", false), "does not exist")
	require.NoError(t, PlaceLog(home, dirs[0], false))
	require.NoError(t, os.WriteFile(raft(home)+"/entry", nil, 0o600))
	require.FileExists(t, raft(dirs[0])+"/entry")
	require.Equal(t, dirs[0], LogHome(home))
	require.NoError(t, PlaceLog(home, dirs[0], true))
	require.NoError(t, PlaceLog(home, "", true), "the link is enough")
	require.ErrorContains(t, PlaceLog(home, dirs[1], true), "move that directory")
	require.ErrorContains(t, PlaceLog(t.TempDir(), dirs[0], false), "is new")

	require.NoError(t, os.Rename(raft(dirs[0]), raft(dirs[1])))
	require.ErrorContains(t, PlaceLog(home, dirs[0], true), "Mount the disk")
	require.ErrorContains(t, PlaceLog(home, "", true), "mount that disk")
	require.NoDirExists(t, raft(dirs[0]))
	require.NoError(t, PlaceLog(home, dirs[1], true))
	require.FileExists(t, raft(home)+"/entry")
}
