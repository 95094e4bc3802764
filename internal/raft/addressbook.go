package raft

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/wait"
)

const (
	bookFile   = "peers.json"
	bookFormat = 1
)

// AddressBook says where targets listen. It is kept in a file, so that a node that
// restarts alone, before any meta server answers, still knows its peers.
// Safe for concurrent use.
type AddressBook struct {
	path string

	// generation grows after each change.
	generation atomic.Uint64

	// writing is held by Set throughout. mu is not held while the file is written, since a slow disk must
	// not hold up messages.
	writing wait.Mutex

	mu    sync.RWMutex
	addrs map[Target]string
}

type bookContent struct {
	Format    int               `json:"format"`
	Addresses map[Target]string `json:"addresses"`
}

// OpenAddressBook reads the book of a raft directory. A damaged book is an empty one:
// its content comes again from the meta servers.
func OpenAddressBook(dir string) (*AddressBook, error) {
	b := &AddressBook{path: filepath.Join(dir, bookFile), addrs: map[Target]string{}}
	raw, err := fsys.ReadFile(b.path)
	if errors.Is(err, fs.ErrNotExist) {
		return b, nil
	}
	if err != nil {
		return nil, fmt.Errorf("address book: %w", err)
	}
	var c bookContent
	if json.Unmarshal(raw, &c) == nil && c.Format == bookFormat && c.Addresses != nil {
		b.addrs = c.Addresses
	}
	return b, nil
}

// Lookup returns the address of t, "" if unknown.
func (b *AddressBook) Lookup(t Target) string {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.addrs[t]
}

// Set records addresses, replacing what is known of the same targets. The file
// is written only if something is new.
//
// An invalid address rejects the whole call. If only the write fails, the new addresses are in use
// nevertheless, and reach the file with the next change.
func (b *AddressBook) Set(addrs map[Target]string) error {
	b.writing.Lock()
	defer b.writing.Unlock()
	changed := false
	for t, a := range addrs {
		if !proto.ValidAddress(a) {
			return fmt.Errorf("address book: the address %q of %s is not in the form host:port", a, t)
		}
		changed = changed || b.addrs[t] != a
	}
	if !changed {
		return nil
	}
	next := maps.Clone(b.addrs)
	maps.Copy(next, addrs)
	raw, err := json.MarshalIndent(bookContent{bookFormat, next}, "", "  ")
	if err != nil {
		return err
	}
	b.mu.Lock()
	b.addrs = next // useful even if the disk refuses it
	b.mu.Unlock()
	b.generation.Add(1)
	if err := durable.ReplaceFile(b.path, append(raw, '\n')); err != nil {
		return fmt.Errorf("address book: %w", err)
	}
	return nil
}
