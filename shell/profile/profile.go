// Package profile keeps named connection settings: which cluster, which table, how
// to connect. It keeps no secrets: a certificate is named by its directory.
package profile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/arionkv/arion/internal/durable"
)

// FileEnv names the variable with the path of the profiles file.
const FileEnv = "ARION_PROFILES"

// Profile is one named set of settings. Empty members leave the default.
type Profile struct {
	Name    string   `json:"-"`
	Metas   []string `json:"meta"`
	Table   string   `json:"table,omitempty"`
	Timeout string   `json:"timeout,omitempty"` // a duration, as in 10s
	Output  string   `json:"output,omitempty"`
	Cert    string   `json:"cert,omitempty"` // directory of a certificate, see auth/cert
	// Strict makes a warning stop an import or a change by a filter.
	Strict bool `json:"strict,omitempty"`
	// ClusterID, unless 0, pins the profile to one cluster. It is stored as text, which JSON tools do not round.
	ClusterID int64 `json:"cluster_id,omitempty,string"`
	// TLS is set in profiles of commit 849759f that asked for encryption. It is kept as it is; see Check.
	TLS *FormerTLS `json:"tls,omitempty"`
}

// Store is the file of profiles.
//
// Every method reads the file anew, and changes replace it by a rename. Concurrent changes take turns.
type Store struct{ Path string }

// Default is the store of this user: the path in FileEnv, or arion/profiles.json
// where the system keeps settings.
func Default() Store {
	dir, _ := os.UserConfigDir() // without one, profiles cannot be kept; Load finds none
	if dir != "" {
		dir = filepath.Join(dir, "arion", "profiles.json")
	}
	return Store{Path: cmp.Or(os.Getenv(FileEnv), dir)}
}

// file is the layout on disk. Format is counted up when it changes.
type file struct {
	Format   int                 `json:"format"`
	Used     string              `json:"used,omitempty"` // the profile without --ctx
	Profiles map[string]*Profile `json:"profiles"`
}

const fileFormat = 1

// ErrUnknown: there is no profile of that name.
var ErrUnknown = errors.New("there is no context of that name")

func (s Store) load() (*file, error) {
	f := &file{Format: fileFormat, Profiles: map[string]*Profile{}}
	if s.Path == "" {
		return f, nil
	}
	b, err := os.ReadFile(s.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return f, nil
	case err != nil:
		return nil, fmt.Errorf("profiles: %w", err)
	}
	if err := json.Unmarshal(b, f); err != nil {
		return nil, fmt.Errorf("profiles in %s: %w", s.Path, err)
	}
	if f.Format != fileFormat {
		return nil, fmt.Errorf("profiles in %s: unsupported file format version %d", s.Path, f.Format)
	}
	if f.Profiles == nil { // the file says null
		f.Profiles = map[string]*Profile{}
	}
	for name, p := range f.Profiles {
		if p == nil {
			delete(f.Profiles, name)
			continue
		}
		p.Name = name
	}
	return f, nil
}

// change reads the file, edits it and saves it, all under a lock. The lock is on a file of its own, since saving
// replaces the file of profiles.
func (s Store) change(edit func(*file) error) error {
	if s.Path == "" {
		return errors.New("profiles: no home directory; set " + FileEnv)
	}
	dir := filepath.Dir(s.Path)
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("profiles: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(dir, "."+filepath.Base(s.Path)+".lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("profiles: %w", err)
	}
	defer func() { _ = lock.Close() }()
	_ = lockFile(lock) // a file system without locks can still keep profiles
	f, err := s.load()
	if err != nil {
		return err
	}
	if err := edit(f); err != nil {
		return err
	}
	return s.save(f)
}

// save replaces the file in one step; only its owner may read it.
func (s Store) save(f *file) error {
	b, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return fmt.Errorf("profiles: %w", err)
	}
	if err := durable.WriteFile(s.Path, append(b, '\n'), 0o600); err != nil {
		return fmt.Errorf("profiles: %w", err)
	}
	return nil
}

// Get gives a profile by name; an empty name means the one in use, which may be
// none: nil. It fails for a profile that does not pass Check.
func (s Store) Get(name string) (*Profile, error) {
	p, err := s.Lookup(name)
	if err == nil && p != nil {
		err = p.Check()
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

// Lookup is Get without the check, for callers that do not connect or that check later.
func (s Store) Lookup(name string) (*Profile, error) {
	f, err := s.load()
	if err != nil {
		return nil, err
	}
	if name == "" {
		name = f.Used
		if name == "" {
			return nil, nil
		}
	}
	p := f.Profiles[name]
	if p == nil {
		return nil, fmt.Errorf("%w: %q", ErrUnknown, name)
	}
	return p, nil
}

// Put adds or replaces a profile.
func (s Store) Put(p *Profile) error {
	return s.change(func(f *file) error {
		f.Profiles[p.Name] = p
		return nil
	})
}

// Remove takes a profile away.
func (s Store) Remove(name string) error {
	return s.change(func(f *file) error {
		if f.Profiles[name] == nil {
			return fmt.Errorf("%w: %q", ErrUnknown, name)
		}
		delete(f.Profiles, name)
		if f.Used == name {
			f.Used = ""
		}
		return nil
	})
}

// Use makes a profile the one that serves when none is named.
func (s Store) Use(name string) error {
	return s.change(func(f *file) error {
		if f.Profiles[name] == nil {
			return fmt.Errorf("%w: %q", ErrUnknown, name)
		}
		f.Used = name
		return nil
	})
}

// List gives all profiles by name, and the name of the one in use.
func (s Store) List() (profiles []*Profile, used string, err error) {
	f, err := s.load()
	if err != nil {
		return nil, "", err
	}
	for _, name := range slices.Sorted(maps.Keys(f.Profiles)) {
		profiles = append(profiles, f.Profiles[name])
	}
	return profiles, f.Used, nil
}
