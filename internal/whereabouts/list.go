package whereabouts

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
	Configured []string `json:"configured"` // meta.servers at the time
	Members    []string `json:"members"`
}

// List is what a replica server knows of the meta servers. It is safe for concurrent use.
type List struct {
	dir        string
	configured []string

	mu      sync.Mutex
	members []string // as the meta leader has told, in this life or an earlier one
	hinted  []string // as somebody else has
	saved   bool     // members are on the disk
}

// Open reads the list in a node's directory. configured is the setting meta.servers.
//
// The file is only a help, so one that cannot be read is ignored. So is one that has no address in
// common with the setting: the operator has then pointed the directory, or a copy of it, at other
// meta servers, and it must not go back to the former ones.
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

// Addresses returns those to try, in order: the members, what was hinted at, and the setting. The
// caller owns the slice.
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

// Members returns the list that a meta leader has told last, or nil if none has. Do not change it.
func (l *List) Members() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.members
}

// Learn takes the members from an answer of the meta leader, and stores them if they are new. After
// an error they are in use all the same, and the next call tries again. Calls must not overlap.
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

// maxHinted bounds the addresses from hints: those of a few groups of meta servers.
const maxHinted = 16

// Hint adds addresses to try until a meta leader answers. The oldest hints make room for new ones.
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
