package store

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func put(t *testing.T, s Store, name, content string) {
	require.NoError(t, s.Put(t.Context(), name, int64(len(content)), strings.NewReader(content)))
}

func get(t *testing.T, s Store, name string) string {
	r, err := s.Get(t.Context(), name)
	require.NoError(t, err)
	b, err := io.ReadAll(r)
	require.NoError(t, err)
	require.NoError(t, r.Close())
	return string(b)
}

func TestSealedObjects(t *testing.T) {
	root := t.TempDir()
	open := func(key byte) Store {
		s, err := Options{Dir: root, Key: bytes.Repeat([]byte{key}, 32)}.Open("file:s")
		require.NoError(t, err)
		return s
	}
	put(t, open(1), "name", "content")
	path := filepath.Join(root, "s", "name")
	raw, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NotContains(t, string(raw), "content")
	refused := func(s Store, name string) {
		t.Helper()
		r, err := s.Get(t.Context(), name)
		if err == nil {
			_, err = io.ReadAll(r)
		}
		require.ErrorContains(t, err, name)
	}
	refused(open(2), "name")
	require.NoError(t, os.WriteFile(filepath.Join(root, "s", "other"), raw, 0o600))
	refused(open(1), "other")
	raw[len(raw)-1] ^= 1
	require.NoError(t, os.WriteFile(path, raw, 0o600))
	refused(open(1), "name")
	require.NoError(t, os.WriteFile(path, raw[:10], 0o600))
	refused(open(1), "name")
	_, err = Options{Dir: root, Key: []byte("short")}.Open("file:s")
	require.ErrorContains(t, err, "32")
}

func TestOpenRefuses(t *testing.T) {
	root := t.TempDir()
	for url, why := range map[string]string{
		"ftp://host/x": "s3://", "/srv": "file:///", "file:///etc": "backup.dir", "file:../x": "backup.dir", "file://srv/x": "three slashes",
		"file://" + root + "-not": "backup.dir", "://": "URL",
	} {
		_, err := Options{Dir: root}.Open(url)
		require.ErrorContains(t, err, why, url)
	}
	_, err := Options{}.Open("file:x")
	require.ErrorContains(t, err, "backup.dir")
	s, err := Options{Dir: root}.Open("file:x")
	require.NoError(t, err)
	require.Error(t, s.Put(t.Context(), "../x", 1, strings.NewReader("1")))
}

// Restores tell damage from a store that is away by ErrSealed, and try the latter for ever.
func TestSealedObjectCutShort(t *testing.T) {
	root := t.TempDir()
	s, err := Options{Dir: root, Key: make([]byte, keyLen)}.Open("file:.")
	require.NoError(t, err)
	put(t, s, "name", strings.Repeat("x", 100_000))
	const firstPackage = 16 + 64<<10 + 16 // of DARE: header, content, tag
	for _, size := range []int64{saltLen + firstPackage + 1, saltLen + firstPackage, saltLen + 1, saltLen, 1, 0} {
		require.NoError(t, os.Truncate(filepath.Join(root, "name"), size))
		r, err := s.Get(t.Context(), "name")
		if err == nil {
			_, err = io.ReadAll(r)
			require.NoError(t, r.Close())
		}
		require.ErrorIs(t, err, ErrSealed, size)
	}
}

func TestDirectoryListsAsS3Does(t *testing.T) {
	root := t.TempDir()
	s, err := Options{Dir: root}.Open("file:.")
	require.NoError(t, err)
	want := []string{"t-1", "t/a", "t_2/a"}
	for _, name := range append(want, "u", "t/left by a crash"+partSuffix) {
		put(t, s, name, "")
	}
	all, err := s.List(t.Context(), "t")
	require.NoError(t, err)
	var got []string
	for _, o := range all {
		got = append(got, o.Name)
	}
	require.Equal(t, want, got)
}

func TestNamesStayInTheDirectory(t *testing.T) {
	o := Options{Dir: t.TempDir()}
	outer, _ := o.Open("file:.")
	inner, _ := o.Open("file:inner")
	put(t, outer, "secret", "x")
	put(t, inner, "own", "x")
	_, errGet := inner.Get(t.Context(), "../secret")
	_, errHas := inner.Has(t.Context(), "../secret")
	_, errList := inner.List(t.Context(), "../")
	for call, err := range []error{errGet, errHas, inner.Remove(t.Context(), "../secret"), errList} {
		require.ErrorContains(t, err, "object name", call)
	}
}

func TestFailedPutKeepsTheOldObject(t *testing.T) {
	root := t.TempDir()
	s, err := Options{Dir: root}.Open("file:.")
	require.NoError(t, err)
	put(t, s, "head", "old")
	require.Error(t, s.Put(t.Context(), "head", 1, strings.NewReader("too long")))
	require.Equal(t, "old", get(t, s, "head"))
	left, _ := os.ReadDir(root)
	require.Len(t, left, 1)
}

func TestReadKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	_, err := ReadKey(path)
	require.Error(t, err, "a missing file must not switch encryption off")
	for text, ok := range map[string]bool{strings.Repeat("ab", 32) + "\n": true, "": false, strings.Repeat("ab", 16): false, strings.Repeat("ab", 31) + "xy": false} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		key, err := ReadKey(path)
		if ok {
			require.Equal(t, bytes.Repeat([]byte{0xab}, 32), key)
			continue
		}
		require.ErrorContains(t, err, path)
		require.NotContains(t, err.Error(), "abab", "errors are logged")
	}
}

// See Store: the files of a manifest that seems absent are collected. A link to itself stands for a
// directory that cannot be read, since permissions mean nothing to root.
func TestUnreadableDirectoryIsNotAnEmptyOne(t *testing.T) {
	root := t.TempDir()
	s, err := Options{Dir: root}.Open("file:.")
	require.NoError(t, err)
	require.NoError(t, os.Symlink("backups", filepath.Join(root, "backups")))

	_, err = s.List(t.Context(), "backups/")
	require.Error(t, err)
	_, err = s.Has(t.Context(), "backups/b")
	require.Error(t, err)
	_, err = s.Get(t.Context(), "backups/b")
	require.Error(t, err)
	require.NotErrorIs(t, err, ErrNotExist)
	require.Error(t, s.Remove(t.Context(), "backups/b"))

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = s.List(ended, "")
	require.ErrorIs(t, err, context.Canceled, "nor is a listing that was cut short")
}

// Operators link the place of their backups to a mounted share.
func TestStoreMayBeALink(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.Symlink(t.TempDir(), filepath.Join(root, "share")))
	s, err := Options{Dir: root}.Open("file:share")
	require.NoError(t, err)
	put(t, s, "name", "content")

	all, err := s.List(t.Context(), "")
	require.NoError(t, err)
	require.Len(t, all, 1)
	require.Equal(t, "name", all[0].Name)
	require.EqualValues(t, len("content"), all[0].Size)
}
