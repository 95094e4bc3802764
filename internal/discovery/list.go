package discovery

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"sync"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
)

const (
	listFile   = "metas.json"
	listFormat = 1
)

// stored is the content of listFile.
type stored struct {
	Format     int      `json:"format"`
	Configured []string `json:"configured"` // value of meta.servers when the file was written
	Members    []string `json:"members"`
}

// List holds the meta server addresses known to a replica server. It is safe for concurrent use.
type List struct {
	dir        string
	configured []string

	mu      sync.Mutex
	members []string // reported by the meta leader, possibly before a restart
	hinted  []string // reported by other sources
	saved   bool     // members has been written to disk
}

// Open reads the list from a node's directory. configured is the value of the setting meta.servers.
//
// The file is only a cache, so it is ignored if it cannot be read. It is also ignored if it has no address in
// common with the setting: the operator has then pointed the directory, or a copy of it, at other meta
// servers, and the node must not contact the old ones.
func Open(dir string, configured []string) *List {
	l := &List{dir: dir, configured: configured}
	var s stored
	raw, err := fsys.ReadFile(filepath.Join(dir, listFile))
	if err != nil || json.Unmarshal(raw, &s) != nil || s.Format != listFormat {
		return l
	}
	if known := slices.Concat(s.Configured, s.Members); slices.ContainsFunc(configured, func(addr string) bool { return slices.Contains(known, addr) }) {
		l.members, l.saved = s.Members, slices.Equal(s.Configured, configured)
	}
	return l
}

// Addresses returns the meta server addresses in the order in which they should be tried: first the members that
// a meta leader last reported, then the addresses passed to Hint, and finally the configured addresses. The
// caller may modify the slice.
func (l *List) Addresses() (all []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, addr := range slices.Concat(l.members, l.hinted, l.configured) {
		if !slices.Contains(all, addr) {
			all = append(all, addr)
		}
	}
	return all
}

// Members returns the member list that a meta leader last reported, or nil if there is none. The caller must
// not modify it.
func (l *List) Members() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.members
}

// Learn records the members from a reply of the meta leader, and saves them if they have changed. If saving
// fails, the new members are still used, and the next call tries again. Learn must not be called
// concurrently.
func (l *List) Learn(members []string) error {
	l.mu.Lock()
	done := l.saved && slices.Equal(members, l.members)
	l.members, l.hinted = members, nil
	l.mu.Unlock()
	if done {
		return nil
	}
	raw, err := json.Marshal(stored{listFormat, l.configured, members})
	if err == nil {
		err = durable.ReplaceFile(filepath.Join(l.dir, listFile), append(raw, '\n'))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.saved = err == nil
	return err
}

// maxHinted limits the number of hinted addresses. It is enough for a few groups of meta servers.
const maxHinted = 16

// Hint adds addresses to try until a meta leader replies. Beyond maxHinted, the oldest hints are dropped.
func (l *List) Hint(addrs []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, addr := range addrs {
		if !slices.Contains(l.hinted, addr) {
			l.hinted = append(l.hinted, addr)
		}
	}
	l.hinted = l.hinted[max(0, len(l.hinted)-maxHinted):]
}
