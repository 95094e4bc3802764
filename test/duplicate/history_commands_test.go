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
		{8, (*history).addDuplication}, {3, (*history).removeDuplication}, {2, (*history).pauseOrResume},
		{4, (*history).longPause}, {3, (*history).removeFilter}, {3, (*history).switchOver},
		{3, (*history).allowWrites}, {4, (*history).wipe}, {3, (*history).wait},
		{1, (*history).reinstall}, {3, (*history).confirmReceiver},
	}
	backupOperations = []operation{
		{8, (*history).backUp}, {1, (*history).cancelPlan}, {4, (*history).damage}, {2, (*history).restore},
		{1, (*history).restoreArchive},
	}
)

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

// outage stops the replica server of t's cluster, while the writer continues in the other cluster.
func (h *history) outage(t *watchedTable) {
	s, d := t.site, pick(h, 0, 16*time.Hour, 32*time.Hour)
	h.note("%s> down for %v", s.name, d)
	h.counts["outage"]++
	s.Stop(s.Replicas()[0])
	for range 3 {
		h.writeRecord(h.pickTable(s.other))
	}
	for _, t := range s.other.live() {
		h.readTable(t) // a backup may see a delete that a full copy undoes after the outage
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

// reinstall replaces the cluster to which t is duplicated by an unrelated one, with a table of the receiver's name.
func (h *history) reinstall(t *watchedTable) {
	if t.sends == nil {
		return
	}
	s := t.site.other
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
	h.createTable(s, t.sends.to.Table)
}

// confirmReceiver lets a duplication continue into a reinstalled cluster, where it counts as new.
func (h *history) confirmReceiver(t *watchedTable) {
	d, there := t.sends, t.site.other
	if d != nil && d.installs != there.installs && h.command(t.site, "dup move %s %s", t.name, there.MetaList()) {
		d.installs = there.installs
		d.added = h.stepBegan
		d.followed = 0
		d.delivered = map[value]bool{}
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

// addDuplication uses dup add, or sets the setting without any check, as Pegasus's add_dup does.
func (h *history) addDuplication(t *watchedTable) {
	if t == nil || t.sends != nil {
		return
	}
	to := setting.Duplication{ID: uint64(h.next()), Metas: t.site.other.Metas(), Table: pick(h, table, table, table, "u")}
	flags := ""
	if h.model == "bins" && h.oneIn(2) {
		to.Name, flags = "eu", "--name eu --xdr_filter "+above(0)
		to.Filter, _ = base64.StdEncoding.DecodeString(above(0)) // it has just been encoded
	}
	if t.site.other.named(to.Table) != nil && h.oneIn(3) {
		h.setDuplication(t, to)
	} else {
		h.command(t.site, "dup add %s --to %s --as %s %s", t.name, to.Metas[0], to.Table, flags)
	}
}

func (h *history) setDuplication(t *watchedTable, to setting.Duplication) bool {
	text := setting.DuplicationsText([]setting.Duplication{to})
	return h.command(t.site, "envs set %s %s --table %s", setting.DuplicateTo, text, t.name)
}

func (h *history) removeDuplication(t *watchedTable) {
	if t.sends != nil && h.command(t.site, "dup rm %s", t.name) {
		time.Sleep(2 * settleTime) // for the senders to stop
	}
}

func (h *history) pauseOrResume(t *watchedTable) {
	switch {
	case t.sends == nil:
	case t.sends.to.Paused:
		h.command(t.site, "dup resume %s", t.name)
	default:
		h.command(t.site, "dup pause %s", t.name)
	}
}

// longPause lets the writer work only after the table has been idle for a while, or at once.
func (h *history) longPause(t *watchedTable) {
	if t.sends == nil || t.sends.to.Paused || !h.command(t.site, "dup pause %s", t.name) {
		return
	}
	h.step(func() {
		if h.oneIn(2) {
			h.wait(t)
		}
		h.listTables()
		for range 3 {
			h.writeRecord(pick(h, t, t, h.pickTable(t.site.other)))
		}
	})
	h.step(func() { h.wait(t) })
	h.command(t.site, "dup resume %s", t.name)
}

func (h *history) removeFilter(t *watchedTable) {
	if t.sends == nil || len(t.sends.to.Filter) == 0 {
		return
	}
	if h.oneIn(2) {
		to := t.sends.to
		to.Filter = nil
		require.True(h.t, h.setDuplication(t, to))
	} else {
		h.note("%v> xdr-set-filter null", t)
		require.NoError(h.t, t.site.withBins(t.name, func(b *client.Bins) error {
			answer, err := b.Info(h.t.Context(), "xdr-set-filter:dc=eu;exp=null;namespace="+t.name)
			require.Equal(h.t, "ok", answer)
			return err
		}))
	}
	h.counts["filter removed"]++
	t.sends.filterRemoved = h.next()
}

func (h *history) switchOver(t *watchedTable) {
	if t.sends != nil && t.sends.follows {
		h.command(t.site, "dup switch %s %s", t.name, pick(h, "", "--keep_later_writes"))
	}
}

func (h *history) allowWrites(t *watchedTable) {
	if t.envs[setting.DenyClients] != "" {
		h.command(t.site, "envs del %s --table %s", setting.DenyClients, t.name)
	}
}
