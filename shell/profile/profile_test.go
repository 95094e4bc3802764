package profile

import (
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLifeOfAProfile(t *testing.T) {
	s := Store{Path: filepath.Join(t.TempDir(), "new", "profiles.json")}
	p, err := s.Get("")
	require.NoError(t, err)
	require.Nil(t, p, "none is used yet")
	_, err = s.Get("local")
	require.ErrorIs(t, err, ErrUnknown)
	require.ErrorIs(t, s.Use("local"), ErrUnknown)
	require.NoError(t, s.Put(&Profile{Name: "local", Metas: []string{"h:1"}, Table: "t", Cert: "certs/clients/ada"}))
	require.NoError(t, s.Use("local"))
	p, err = s.Get("")
	require.NoError(t, err)
	require.Equal(t, &Profile{Name: "local", Metas: []string{"h:1"}, Table: "t", Cert: "certs/clients/ada"}, p)
	info, err := os.Stat(s.Path)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode().Perm())
	require.NoError(t, s.Remove("local"))
	p, err = s.Get("")
	require.NoError(t, err)
	require.Nil(t, p)
}

func TestDamagedFileIsAnError(t *testing.T) {
	for _, text := range []string{"{", `{"format":9}`, `[]`} {
		s := Store{Path: filepath.Join(t.TempDir(), "p")}
		require.NoError(t, os.WriteFile(s.Path, []byte(text), 0o600))
		_, err := s.Get("")
		require.Error(t, err, text)
		require.Error(t, s.Put(&Profile{Name: "x"}), "a file we do not understand is not overwritten")
	}
}

func TestFileEditedByHand(t *testing.T) {
	for text, usable := range map[string]bool{
		`{"profiles":null}`: true, `{"profiles":{"gone":null}}`: true, `{"format":2}`: false, `{"profiles":[]}`: false,
	} {
		s := Store{Path: filepath.Join(t.TempDir(), "profiles.json")}
		require.NoError(t, os.WriteFile(s.Path, []byte(text), 0o600))
		err := s.Put(&Profile{Name: "new"})
		require.Equal(t, usable, err == nil, "%s: %v", text, err)
		after, err := os.ReadFile(s.Path)
		require.NoError(t, err)
		require.Equal(t, usable, string(after) != text, "what is not understood is not overwritten")
	}
}

func TestWithoutAHome(t *testing.T) {
	for _, name := range []string{FileEnv, "HOME", "XDG_CONFIG_HOME"} {
		t.Setenv(name, "")
	}
	p, err := Default().Get("")
	require.NoError(t, err, "the shell starts, as in a container")
	require.Nil(t, p)
	require.ErrorContains(t, Default().Put(&Profile{Name: "a"}), FileEnv)
}

func TestConcurrentChangesAreAllKept(t *testing.T) {
	const added = 16
	s := Store{Path: filepath.Join(t.TempDir(), "profiles.json")}
	require.NoError(t, s.Put(&Profile{Name: "used"}))
	require.NoError(t, s.Put(&Profile{Name: "removed"}))
	var changes sync.WaitGroup
	changes.Go(func() { assert.NoError(t, s.Use("used")) })
	changes.Go(func() { assert.NoError(t, s.Remove("removed")) })
	for i := range added {
		changes.Go(func() { assert.NoError(t, s.Put(&Profile{Name: strconv.Itoa(i)})) })
	}
	changes.Wait()
	all, used, err := s.List()
	require.NoError(t, err)
	require.Len(t, all, added+1)
	require.Equal(t, "used", used)
}
