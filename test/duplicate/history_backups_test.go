package duplicate

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops/metacmd"
)

// backups is what is known of a cluster's backups.
type backups struct {
	used      bool
	recurring map[string]string // the description of each recurring plan, by name
	held      []plan.Held
}

type pastContents struct {
	// The change happened between these times.
	after, before time.Time
	records       contents
}

func (s *historySite) location(n int) string { return fmt.Sprintf("%s%d-%d", s.name, s.installs, n) }

func (h *history) location(s *historySite) string { return s.location(pick(h, 1, 1, 2)) }

func (h *history) backUp(t *watchedTable) {
	s := t.site
	tables, name := pick(h, t.name, t.name, ""), pick(h, "", "", "p", "q")
	flags := pick(h, "", "--every 24h") + pick(h, "", " --keep 1", " --keep 2")
	if name != "" {
		flags += " --name " + name
	}
	s.used = true
	if h.oneIn(4) && h.command(s, "backup create file:%s %s --name first --wait", s.location(1), tables) {
		h.damage(t) // the next backup has the same files
	}
	if !h.command(s, "backup create file:%s %s %s --wait", h.location(s), tables, flags) {
		return
	}
	delete(s.recurring, name)
	for _, saved := range s.live() {
		saved.protected = saved.protected || saved == t || tables == ""
	}
}

func (h *history) cancelPlan(t *watchedTable) {
	if name := pick(h, "once", "p", "q"); t.site.used && h.command(t.site, "backup cancel %s", name) {
		delete(t.site.recurring, name)
	}
}

// damage deletes or truncates a file of a backup, or changes a bit and lets backup verify find that.
func (h *history) damage(t *watchedTable) {
	s, location := t.site, h.location(t.site)
	dir := filepath.Join(s.BackupDir(), location)
	files, err := filepath.Glob(filepath.Join(dir, "files", "*", "*"))
	require.NoError(h.t, err)
	listed := slices.Clone(files)
	files = slices.DeleteFunc(files, func(name string) bool { // a second flip would repair a marked file
		return strings.Contains(filepath.Base(name), ".") || slices.Contains(listed, name+".damaged")
	})
	if len(files) == 0 {
		return
	}
	file, kind := files[h.random.Uint64()%uint64(len(files))], pick(h, "delete", "truncate", "flip")
	data, err := os.ReadFile(file)
	require.NoError(h.t, err)
	h.note("%s> %s %.12s in %s", s.name, kind, filepath.Base(file), location)
	h.counts["damage"]++
	for _, t := range s.tables {
		t.protected = false
	}
	switch {
	case kind == "delete" || len(data) == 0:
		require.NoError(h.t, os.Remove(file))
	case kind == "truncate":
		require.NoError(h.t, os.WriteFile(file, data[:len(data)/2], 0o600))
	default:
		require.NoError(h.t, os.WriteFile(file, append([]byte{data[0] ^ 1}, data[1:]...), 0o600))
		all, err := s.admin.Backups(h.t.Context(), "file:"+location)
		require.NoError(h.t, err)
		for _, b := range all {
			h.command(s, "backup verify file://%s --backup %s", dir, b.ID)
		}
		if _, err := os.Stat(file + ".damaged"); err != nil { // no verification has reached it, so nobody could know
			require.NoError(h.t, os.WriteFile(file, data, 0o600))
		}
	}
}

// checkBackups checks that no recurring plan has changed unless a command named it, and that no table has lost its
// protection unless a file was damaged.
func (h *history) checkBackups(s *historySite) {
	if !s.used {
		return
	}
	var plans []admin.BackupPlan
	s.Eventually("no backup is running", func() (err error) {
		plans, err = s.admin.BackupPlans(h.t.Context())
		if slices.ContainsFunc(plans, func(p admin.BackupPlan) bool { return p.Run != "" }) {
			time.Sleep(settleTime)
			return fmt.Errorf("%w: %+v", errDifferent, plans)
		}
		return err
	})
	recurring := map[string]string{}
	for _, p := range plans {
		if p.Every > 0 {
			recurring[p.Name] = fmt.Sprint(p.To, p.Tables, p.Every, p.Keep)
		}
	}
	for name, before := range s.recurring {
		if recurring[name] != before {
			h.violated("plan", "plan %s was %q, and is %q", name, before, recurring[name])
		}
	}
	coverage, err := admin.Call(h.t.Context(), s.admin, metacmd.BackupCoverage)
	require.NoError(h.t, err)
	s.recurring, s.held = recurring, coverage.Tables
	for _, t := range s.tables {
		held := slices.ContainsFunc(s.held, func(b plan.Held) bool { return b.TableID == t.id })
		if t.protected && !held && t.name != "" {
			h.violated("last backup", "%v has no intact backup: %+v", t, coverage)
		}
		t.protected = held
	}
}

func (h *history) restore(t *watchedTable) {
	s := t.site
	if name := s.freeName(); len(s.held) > 0 && name != "" {
		h.restoreAs(s, pick(h, s.held...), name)
	}
}

func (h *history) restoreAll() {
	for _, s := range h.sites {
		for i, b := range s.held {
			h.restoreAs(s, b, fmt.Sprint("restored", i))
		}
	}
}

// restoreAs restores a backup that is reported to protect a table.
func (h *history) restoreAs(s *historySite, b plan.Held, name string) {
	saved := s.tables[slices.IndexFunc(s.tables, func(t *watchedTable) bool { return t.id == b.TableID })]
	all, err := s.admin.Backups(h.t.Context(), b.To)
	require.NoError(h.t, err)
	i := slices.IndexFunc(all, func(other admin.Backup) bool { return other.ID == b.Backup })
	if i < 0 {
		h.checkBackups(s)
		if slices.Contains(s.held, b) {
			h.violated("restore", "%+v does not exist, but is reported to protect %v", b, saved)
		}
		return // a newer backup has replaced it since the report
	}
	j := slices.IndexFunc(all[i].Tables, func(t plan.TableSummary) bool { return uint64(t.Number) == saved.number })
	const restore = "backup restore %s %s --backup %s --as %s --wait"
	if j < 0 || !h.command(s, restore, b.To, all[i].Tables[j].Name, b.Backup, name) {
		h.violated("restore", "%+v is reported to protect %v", b, saved)
	}
	began, err := plan.Began(b.Backup)
	require.NoError(h.t, err)
	h.checkRestored(saved, name, began.Add(-backupMargin), all[i].Ended.Add(backupMargin))
}

// restoreArchive sets up an archive, and restores the writes that follow the next backup.
func (h *history) restoreArchive(t *watchedTable) {
	s := t.site
	name := t.site.freeName()
	location := h.location(t.site)
	if name == "" || !h.command(s, "envs set %s file:%s --table %s", setting.ArchiveChanges, location, t.name) {
		return
	}
	s.used = true
	if !h.command(s, "backup create file:%s %s --name archived --wait", location, t.name) {
		return
	}
	h.step(func() {
		for range 3 {
			h.writeRecord(t)
		}
	})
	written := h.now()
	time.Sleep(archiveLag)
	if !h.command(s, "backup restore file:%s %s --until latest --as %s --wait", location, t.name, name) {
		h.violated("archive", "%v cannot be restored to its latest state", t)
	}
	h.checkRestored(t, name, written, h.now())
}

// checkRestored checks that the named table has the records that saved had between two times.
func (h *history) checkRestored(saved *watchedTable, name string, from, to time.Time) {
	h.readTables() // the backup may have records that arrived after the last reading
	h.listTables()
	restored := saved.site.named(name)
	found := h.read(restored)
	h.note("    %v has %v", restored, found)
	for _, key := range recordKeys {
		v := found[key]
		had := saved.valuesBetween(key, from, to)
		changing := len(had) > 1 && (v == 0 || saved.permitted[v]) // a duplication may have brought values that were not seen
		expired := v == 0 && had[0] != 0 && h.hasExpired(had[0])
		unseen := v.moment() > had[0].moment() && h.mayHaveComeAndGone(saved, key, v, from, to)
		if v != had[0] && !changing && !expired && !unseen {
			h.violated("restore", "the backup of %v has %s = %d instead of %v", saved, key, v, had)
		}
		if v != 0 {
			restored.permitted[v] = true
			h.change(restored, key, v)
		}
	}
}

// mayHaveComeAndGone reports whether t may have had v at some time in [from, to], although no reading found it there. A
// duplication must then have delivered v, and its removal, between two readings around that time.
func (h *history) mayHaveComeAndGone(t *watchedTable, key string, v value, from, to time.Time) bool {
	if !t.permitted[v] || t.lost[v] > 0 || t.records[key] == v {
		return false
	}
	upstream := []*watchedTable{t}
	for i := 0; i < len(upstream); i++ {
		for sender := range upstream[i].senders {
			if slices.Contains(sender.valuesBetween(key, h.readingUpTo(from), to), v) {
				return true
			}
			if !slices.Contains(upstream, sender) {
				upstream = append(upstream, sender)
			}
		}
	}
	return false
}

const (
	// backupMargin covers the rounding of the time in a backup's id.
	backupMargin = 2 * time.Second
	// archiveLag is more than the time for which a write may be missing from an archive.
	archiveLag = 7 * time.Second
)

// valuesBetween returns the successive values that a record may have had between two times.
func (t *watchedTable) valuesBetween(key string, from, to time.Time) []value {
	all := []value{0}
	for _, p := range t.past {
		switch v := p.records[key]; {
		case p.before.Before(from):
			all[0] = v
		case v != all[len(all)-1] && p.after.Before(to):
			all = append(all, v)
		}
	}
	return all
}
