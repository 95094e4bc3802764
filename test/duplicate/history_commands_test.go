package duplicate

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
)

// An operation is a command for a table or its cluster. It does nothing if it does not apply.
type operation struct {
	weight int
	do     func(*history, *watchedTable)
}

var (
	tableOperations = []operation{
		{1, func(h *history, t *watchedTable) { h.createTable(t.site, t.site.freeName()) }},
		{1, (*history).rename}, {2, (*history).swap}, {1, (*history).drop}, {1, (*history).recall},
		{1, (*history).split}, {1, (*history).outage}, {3, (*history).wait},
	}
	duplicationOperations = []operation{
		{8, (*history).addDuplication}, {3, onSent((*history).removeDuplication)},
		{3, onSent((*history).pauseOrResume)}, {4, onSent((*history).longPause)}, {4, onSent((*history).failOver)},
		{3, onSent((*history).removeFilter)}, {3, onSent((*history).switchOver)},
		{3, (*history).allowWrites}, {4, (*history).wipe}, {3, (*history).wait},
		{1, onSent((*history).reinstall)}, {3, onSent((*history).confirmReceiver)},
	}
	backupOperations = []operation{
		{8, (*history).backUp}, {1, (*history).cancelPlan}, {4, (*history).damage}, {2, (*history).restore},
		{1, (*history).restoreArchive},
	}
)

// onSent makes an operation of a command for one of a table's duplications.
func onSent(do func(*history, *duplication)) func(*history, *watchedTable) {
	return func(h *history, t *watchedTable) {
		if len(t.sends) > 0 {
			do(h, pick(h, t.sends...))
		}
	}
}

// on runs a subcommand of dup for a duplication.
func (h *history) on(d *duplication, verb, more string) bool {
	return h.command(d.from.site, "dup %s %s %s --to %s --as %s", verb, d.from.name, more, d.to.Metas[0], d.to.Table)
}

var (
	tableNames = []string{table, "u", "v"}
	// The first letter of a key is its set, or the prefix by which it is wiped.
	recordKeys = []string{"x1", "x2", "x3", "y1", "y2", "y3"}
)

func (s *historySite) named(name string) *watchedTable {
	for _, t := range s.live() {
		if t.name == name {
			return t
		}
	}
	return nil
}

func (s *historySite) live() []*watchedTable {
	return slices.DeleteFunc(slices.Clone(s.tables), func(t *watchedTable) bool { return t.name == "" })
}

// freeName returns "" if all names are taken.
func (s *historySite) freeName() string {
	for _, name := range tableNames {
		if s.named(name) == nil {
			return name
		}
	}
	return ""
}

// pickTable returns nil if the site has no table.
func (h *history) pickTable(s *historySite) *watchedTable {
	if len(s.live()) == 0 {
		return nil
	}
	other := pick(h, s.live()...)
	return cmp.Or(s.named(pick(h, table, table, "")), other)
}

func (h *history) createTable(s *historySite, name string) {
	if name != "" {
		h.command(s, "table create %s -r 1 --partitions 4 --shards %d --model %s", name, pick(h, 1, 1, 2), h.model)
	}
}

// writeRecord sets or deletes a record, unless the table is a standby.
func (h *history) writeRecord(t *watchedTable) {
	if t == nil || t.envs[setting.DenyClients] != "" {
		return
	}
	time.Sleep(10 * time.Millisecond) // so that the write times have the order of the moments
	key := pick(h, recordKeys...)
	v, ttl := value(h.next()*pick(h, 1, 1, -1)), pick(h, 0, 0, 0, 0, 0, 0, 0, 30*time.Hour)
	if h.oneIn(3) {
		v, ttl = 0, 0
	}
	h.setRecord(t, key, v, ttl)
}

// setRecord deletes the record if v is 0.
func (h *history) setRecord(t *watchedTable, key string, v value, ttl time.Duration) {
	ctx, at := h.t.Context(), t.site.client.Table(t.name)
	h.note("  %v: %s = %d, ttl %v", t, key, v, ttl)
	h.written(t, key, v, ttl)
	var err error
	switch {
	case h.model == "bins":
		var ops []bins.Op
		if v != 0 {
			n := binary.BigEndian.AppendUint64(nil, uint64(v))
			ops = []bins.Op{{Code: bins.OpWrite, Particle: bins.ParticleInteger, Name: "n", Value: n}}
		}
		err = t.site.withBins(t.name, func(b *client.Bins) error {
			_, err := b.Operate(ctx, client.BinName(key[:1], key), ops, client.BinWrite{Remove: v == 0, TTL: ttl})
			return unlessAbsent(err)
		})
	case v == 0:
		err = at.Del(ctx, []byte(key), []byte(key))
	default:
		err = at.SetTTL(ctx, []byte(key), []byte(key), fmt.Append(nil, v), ttl)
	}
	require.NoError(h.t, err)
}

func (h *history) wipe(t *watchedTable) {
	if t.envs[setting.DenyClients] != "" {
		return
	}
	prefix := pick(h, "", "x", "y")
	h.note("%v> wipe %q", t, prefix)
	h.counts["wipe"]++
	h.wiped = true
	t.removals[&removal{prefix: prefix, moment: h.next(), wipe: true}] = h.moment
	if h.model == "bins" {
		require.NoError(h.t, t.site.truncate(t.name, prefix))
	} else {
		w := client.Wipe{All: true}
		if prefix != "" {
			w = client.Wipe{Prefix: []byte(prefix)}
		}
		require.NoError(h.t, t.site.client.Table(t.name).Wipe(h.t.Context(), w))
	}
}

// pass skips time, in steps that a running duplication survives without a full copy.
func (h *history) pass(d time.Duration) {
	const step = 8 * time.Hour
	for ; d > 0; d -= step {
		for _, s := range h.sites {
			s.Skip(step)
		}
		h.skipped += step
		time.Sleep(settleTime)
	}
}

func (h *history) wait(*watchedTable) {
	d := pick(h, 8*time.Hour, 16*time.Hour, 32*time.Hour, 32*time.Hour)
	h.note("%v pass", d)
	h.pass(d)
}

// outage stops the replica server of t's cluster, while the writer continues in the other clusters.
func (h *history) outage(t *watchedTable) {
	h.counts["outage"]++
	h.stopFor(t.site, pick(h, 0, 16*time.Hour, 32*time.Hour), func() {
		for range 3 {
			h.writeRecord(h.pickTable(pick(h, h.others(t.site)...)))
		}
	})
}

// failOver loses a sender just after its last writes, and promotes the receiver. The sender returns later.
func (h *history) failOver(d *duplication) {
	promoted := d.holder()
	if promoted == nil {
		return
	}
	h.counts["failover"]++
	for range h.random.IntN(3) {
		h.writeRecord(d.from)
	}
	h.stopFor(d.from.site, pick(h, 16*time.Hour, 32*time.Hour, 3*day), func() {
		h.allowWrites(promoted)
		delete(promoted.envs, setting.DenyClients)
		time.Sleep(2 * settleTime)
		h.spread()
		h.readTable(promoted)
		for range 3 {
			time.Sleep(10 * time.Millisecond)
			h.next()
			h.setRecord(promoted, pick(h, recordKeys...), 0, 0)
		}
		h.writeRecord(promoted)
		if h.oneIn(4) {
			h.wipe(promoted)
		}
	})
}

func (h *history) stopFor(s *historySite, d time.Duration, meanwhile func()) {
	h.note("%s> down for %v", s.name, d)
	s.Stop(s.Replicas()[0])
	meanwhile()
	time.Sleep(settleTime) // for the other clusters to exchange their changes
	h.spread()
	for _, other := range h.others(s) {
		for _, t := range other.live() {
			h.readTable(t)
		}
	}
	h.pass(d)
	if d > 0 {
		time.Sleep(requestTime) // skipped time ends no request, which would otherwise arrive a day late
	}
	s.Restart(s.Replicas()[0])
	for _, t := range s.live() {
		h.read(t) // waits for the elections
	}
}

// reinstall replaces the receiving cluster by an unrelated one, with a table of the receiver's name.
func (h *history) reinstall(to *duplication) {
	s := to.there
	h.note("%s> reinstall", s.name)
	h.counts["reinstall"]++
	for _, name := range slices.Backward(s.Names()) {
		s.Stop(name)
		s.Wipe(name)
	}
	for _, name := range s.Names() {
		s.Restart(name)
	}
	s.WaitReady()
	for _, lost := range s.tables {
		lost.name = ""
	}
	for _, d := range h.duplications {
		d.removed = d.removed || d.from.site == s
	}
	require.NoError(h.t, s.client.Close())
	s.client = s.Connect()
	s.admin = admin.New(s.client)
	s.tables = nil
	s.backups = backups{}
	s.installs++
	h.createTable(s, to.to.Table)
}

// confirmReceiver lets a duplication continue into a reinstalled cluster, where it counts as new.
func (h *history) confirmReceiver(d *duplication) {
	if d.installs != d.there.installs && h.on(d, "move", d.there.MetaList()) {
		d.installs = d.there.installs
		d.added = h.stepBegan
		d.followed = 0
	}
}

func (h *history) split(t *watchedTable) {
	if h.command(t.site, "shard split %s.0", t.name) {
		h.command(t.site, "job wait split:%s.0", t.name)
	}
}

func (h *history) rename(t *watchedTable) {
	if name := t.site.freeName(); name != "" {
		h.command(t.site, "table rename %s %s", t.name, name)
	}
}

func (h *history) swap(t *watchedTable) {
	if s := t.site; len(s.live()) == 1 {
		name := s.freeName()
		h.createTable(s, name)
		h.listTables()
		for range h.random.IntN(3) {
			h.writeRecord(s.named(name))
		}
	}
	others := slices.DeleteFunc(t.site.live(), func(other *watchedTable) bool { return other == t })
	h.command(t.site, "table swap %s %s", t.name, pick(h, others...).name)
}

func (h *history) drop(t *watchedTable) {
	if h.command(t.site, "table drop %s", t.name) {
		t.name = ""
	}
}

func (h *history) recall(t *watchedTable) {
	s := t.site
	dropped, name := pick(h, s.tables...), s.freeName()
	if dropped.name == "" && name != "" && h.command(s, "table recall %d %s", dropped.id, name) {
		require.NoError(h.t, s.admin.WaitReady(h.t.Context(), name))
		dropped.name = name
		h.read(dropped) // waits for the elections
	}
}

func (h *history) addDuplication(t *watchedTable) { h.duplicate(t, pick(h, h.others(t.site)...)) }

// duplicate uses dup add, or sets the setting without any check, as Pegasus's add_dup does.
func (h *history) duplicate(t *watchedTable, there *historySite) {
	if t == nil || slices.ContainsFunc(t.sends, func(d *duplication) bool { return d.there == there }) {
		return
	}
	to := setting.Duplication{ID: uint64(h.next()), Metas: there.Metas(), Table: table}
	if h.oneIn(2 * len(h.sites)) {
		to.Table = "u"
	}
	flags := ""
	if h.model == "bins" && h.oneIn(len(h.sites)) {
		to.Name, flags = there.name, "--name "+there.name+" --xdr_filter "+above(0)
		to.Filter, _ = base64.StdEncoding.DecodeString(above(0)) // it has just been encoded
	}
	if there.named(to.Table) != nil && h.oneIn(3) {
		h.setDuplication(t, to)
	} else {
		h.command(t.site, "dup add %s --to %s --as %s %s", t.name, to.Metas[0], to.Table, flags)
	}
}

// setDuplication adds or replaces one of t's duplications.
func (h *history) setDuplication(t *watchedTable, to setting.Duplication) bool {
	all := []setting.Duplication{to}
	for _, d := range t.sends {
		if d.to.ID != to.ID {
			all = append(all, d.to)
		}
	}
	return h.command(t.site, "envs set %s %s --table %s", setting.DuplicateTo, setting.DuplicationsText(all), t.name)
}

func (h *history) removeDuplication(d *duplication) {
	if h.on(d, "rm", "") {
		time.Sleep(2 * settleTime) // for the senders to stop
	}
}

func (h *history) pauseOrResume(d *duplication) {
	if d.to.Paused {
		h.on(d, "resume", "")
	} else {
		h.on(d, "pause", "")
	}
}

// longPause lets the writer work only after the table has been idle for a while, or at once.
func (h *history) longPause(d *duplication) {
	t := d.from
	if d.to.Paused || !h.on(d, "pause", "") {
		return
	}
	h.step(func() {
		if h.oneIn(2) {
			h.wait(t)
		}
		h.listTables()
		for range 3 {
			h.writeRecord(pick(h, t, t, h.pickTable(d.there)))
		}
	})
	h.step(func() { h.wait(t) })
	h.on(d, "resume", "")
}

func (h *history) removeFilter(d *duplication) {
	t := d.from
	if len(d.to.Filter) == 0 {
		return
	}
	if h.oneIn(2) {
		to := d.to
		to.Filter = nil
		require.True(h.t, h.setDuplication(t, to))
	} else {
		h.note("%v> xdr-set-filter %s null", t, d.to.Name)
		require.NoError(h.t, t.site.withBins(t.name, func(b *client.Bins) error {
			answer, err := b.Info(h.t.Context(), "xdr-set-filter:dc="+d.to.Name+";exp=null;namespace="+t.name)
			require.Equal(h.t, "ok", answer)
			return err
		}))
	}
	h.counts["filter removed"]++
	d.filterRemoved = h.next()
}

func (h *history) switchOver(d *duplication) {
	if d.follows {
		h.on(d, "switch", pick(h, "", "--keep_later_writes"))
	}
}

func (h *history) allowWrites(t *watchedTable) {
	if t.envs[setting.DenyClients] != "" {
		h.command(t.site, "envs del %s --table %s", setting.DenyClients, t.name)
	}
}
