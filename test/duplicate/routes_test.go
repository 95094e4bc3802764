package duplicate

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// These tests send late copies among three tables, where a record or its delete can take more than one route.

// A link is a duplication, given as the indexes of its sender and its receiver.
type link [2]int

var (
	oneWay     = []link{{0, 1}}
	pair       = []link{{0, 1}, {1, 0}}
	chain      = []link{{0, 1}, {1, 2}}
	twoCopies  = []link{{0, 1}, {0, 2}}
	twoSenders = []link{{0, 1}, {2, 1}}
	hub        = []link{{0, 1}, {1, 0}, {0, 2}, {2, 0}}
	detour     = []link{{0, 1}, {0, 2}, {2, 1}}
	ring       = []link{{0, 1}, {1, 2}, {2, 0}}
	mesh       = []link{{0, 1}, {1, 0}, {0, 2}, {2, 0}, {1, 2}, {2, 1}}
)

func withLinks(t *testing.T, links []link, test func(t *testing.T, a, b, c *site)) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 1, 2, 1)
		for _, l := range links {
			sites[l[0]].duplicateTo(sites[l[1]], "")
		}
		time.Sleep(30 * time.Second) // for the first copies
		pass(time.Hour, sites...)
		test(t, sites[0], sites[1], sites[2])
	})
}

// outage stops the site's server, and starts it again two days after meanwhile has run.
func (s *site) outage(meanwhile func(), others ...*site) {
	s.Stop(s.Replicas()[0])
	meanwhile()
	time.Sleep(10 * time.Second) // for the others to exchange their changes
	for range 8 {                // in steps after which the others' duplications need no copy
		pass(6*time.Hour, append(others, s)...)
		time.Sleep(requestTime)
	}
	s.Restart(s.Replicas()[0])
	time.Sleep(2 * time.Minute) // for the late copies
}

func (s *site) requireAbsent(keys []string) {
	s.t.Helper()
	for _, k := range keys {
		_, err := s.client.Table(table).Get(s.t.Context(), []byte(k), []byte(k))
		require.ErrorIs(s.t, err, client.ErrNotFound, k)
	}
}

func (s *site) pauseTo(other *site) {
	s.run("dup pause %s --to %s", table, other.MetaList())
	time.Sleep(3 * time.Second) // for the sender to stop
}

// duplicationTo returns the status of the site's duplication to another site.
func (s *site) duplicationTo(other *site) admin.DuplicationStatus {
	all, err := admin.New(s.client).Duplications(s.t.Context(), table)
	require.NoError(s.t, err)
	return all[slices.IndexFunc(all, func(d admin.DuplicationStatus) bool { return d.Metas[0] == other.Metas()[0] })]
}

func (s *site) awaitStop(other *site, reason string) {
	s.t.Helper()
	s.Eventually("a stop because "+reason, func() error {
		if d := s.duplicationTo(other); d.State != "stopped" || !strings.Contains(d.Trouble, reason) {
			time.Sleep(time.Second)
			return fmt.Errorf("%w: %+v", errDifferent, d)
		}
		return nil
	})
}

// advice returns the commands with which a stopped duplication says to overwrite the other table, and the one with
// which it says to give up the site's own.
func (s *site) advice(other *site) (remove, dropThere, add, dropHere string) {
	parts := strings.Split(s.duplicationTo(other).Trouble, "`")
	require.Len(s.t, parts, 9)
	return parts[1], parts[3], parts[5], parts[7]
}

// copyAfresh follows the advice of a stopped duplication, and keeps the site's table.
func (s *site) copyAfresh(other *site) {
	remove, drop, add, _ := s.advice(other)
	s.run("%s", remove)
	other.run("%s", drop)
	s.run("%s", add)
}

const thirdTable = "a third table is or was involved"

func TestLateCopyContinuesOnlyToALoneReceiverOrWithinALonePair(t *testing.T) {
	skip.IfShort(t)
	for name, tc := range map[string]struct {
		links     []link
		continues bool
	}{
		"one way":        {oneWay, true},
		"pair":           {pair, true},
		"two copies":     {twoCopies, true},
		"end of a chain": {[]link{{2, 0}, {0, 1}}, true},
		"chain":          {chain, false},
		"two senders":    {twoSenders, false},
		"fed pair":       {[]link{{0, 1}, {1, 0}, {2, 0}}, false},
		"hub":            {hub, false},
		"detour":         {detour, false},
		"ring":           {ring, false},
		"mesh":           {mesh, false},
	} {
		t.Run(name, func(t *testing.T) {
			withLinks(t, tc.links, func(t *testing.T, a, b, c *site) {
				a.putAll([]string{"deleted here", "deleted there", "kept"})
				b.awaitRecords(table, "deleted here", "deleted there", "kept")
				time.Sleep(10 * time.Second)
				a.run("envs set %s %s --table %s", setting.DuplicateTo, a.pausedSetting(), table)
				time.Sleep(3 * time.Second) // for the senders to stop
				a.put(table, "waiting")
				a.remove("deleted here")
				a.outage(func() { b.remove("deleted there") }, b, c)
				a.run("dup resume %s --to %s", table, b.MetaList())
				if tc.continues {
					b.awaitRecords(table, "kept", "waiting")
					return
				}
				a.awaitStop(b, thirdTable)
				b.awaitRecords(table, "deleted here", "kept")

				a.copyAfresh(b)
				b.awaitRecords(table, "deleted there", "kept", "waiting")
			})
		})
	}
}

// pausedSetting returns the table's duplications as a setting in which all are paused.
func (s *site) pausedSetting() string {
	described, err := admin.New(s.client).GetTable(s.t.Context(), table)
	require.NoError(s.t, err)
	all, err := setting.ParseDuplications(described.Envs[setting.DuplicateTo])
	require.NoError(s.t, err)
	for i := range all {
		all[i].Paused = true
	}
	return setting.DuplicationsText(all)
}

// Neither duplication of the detour is late, but together they are.
func TestDelaysOfARelayedWriteAddUp(t *testing.T) {
	skip.IfShort(t)
	for _, second := range []time.Duration{8 * time.Hour, 16 * time.Hour} { // by the feed, and by a copy
		withLinks(t, detour, func(_ *testing.T, a, b, c *site) {
			keys := spreadKeys("relayed")
			a.pauseTo(c)
			a.putAll(keys)
			b.awaitRecords(table, keys...)
			b.removeAll(keys)
			pass(20*time.Hour, a, b, c)
			c.pause()
			a.run("dup resume %s --to %s", table, c.MetaList())
			c.awaitRecords(table, keys...)
			pass(second, a, b, c)
			c.run("dup resume %s", table)
			c.awaitStop(b, thirdTable)
			b.requireAbsent(keys)
		})
	}
}

func TestFirstCopyOfOldRecordsPassesThroughAPair(t *testing.T) {
	skip.IfShort(t)
	withLinks(t, pair, func(_ *testing.T, a, b, c *site) {
		c.put(table, "old")
		pass(2*day, a, b, c)
		c.duplicateTo(a, "")
		b.awaitRecords(table, "old")
	})
}

// The receiver got the record directly, and the sender has never had it.
func TestLateCopyDeletesNoRecordThatAFormerSenderBrought(t *testing.T) {
	skip.IfShort(t)
	withLinks(t, []link{{2, 0}, {0, 1}, {2, 1}}, func(_ *testing.T, a, b, c *site) {
		c.put(table, "relayed")
		a.awaitRecords(table, "relayed")
		c.run("dup rm %s --to %s", table, a.MetaList())
		time.Sleep(3 * time.Second) // for the sender to stop
		c.put(table, "direct")
		b.awaitRecords(table, "direct", "relayed")
		c.run("dup rm %s", table)
		time.Sleep(3 * time.Second)
		pass(2*day, a, b, c)
		a.outage(func() {}, b, c)
		a.awaitStop(b, "may or may not have been here")
		b.awaitRecords(table, "direct", "relayed")
	})
}

// A day after its last report, the dropped table no longer counts as a sender.
func TestTableThatWasCopiedAfreshIsNoThirdTable(t *testing.T) {
	skip.IfShort(t)
	withLinks(t, oneWay, func(_ *testing.T, a, b, c *site) {
		a.put(table, "early")
		a.run("dup switch %s", table)
		a.run("dup rm %s", table)
		b.run("dup rm %s", table)
		a.run("table drop %s", table)
		b.duplicateTo(a, "")
		b.awaitDelivery()
		b.run("dup switch %s", table)
		pass(day+8*time.Hour, a, b, c)
		b.outage(func() {
			a.put(table, "waiting")
			a.remove("early")
		}, a, c)
		awaitAgreement(a, b, "waiting")
	})
}
