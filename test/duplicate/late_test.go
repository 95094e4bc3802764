package duplicate

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/skip"
)

// These tests make a sender so late that the tombstones have expired before its full copy.

func TestLateCopyDoesNotHideAWriteThatIsRelayedAfterIt(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "records", 1, 1, 2)
		origin, relay := sites[0], sites[1]
		last := sites[2]
		relay.duplicateTo(last, "")
		relay.put(table, "deleted")
		relay.put(table, "rewritten")
		last.awaitRecords(table, "deleted", "rewritten")
		relay.pause()
		relay.remove("deleted")
		relay.remove("rewritten")
		time.Sleep(time.Second)
		origin.put(table, "rewritten")
		forgetDeletes(sites...)
		relay.run("dup resume %s", table)
		last.awaitRecords(table)

		origin.duplicateTo(relay, "")
		last.awaitRecords(table, "rewritten")
	})
}

// withPair runs a test on two tables that duplicate to each other. Both senders have just stored their cursors, and
// will not do so again for some seconds.
func withPair(t *testing.T, test func(t *testing.T, a, b *site)) {
	for _, shards := range [][]int{{1, 2}, {2, 1}} {
		t.Run(fmt.Sprint(shards), func(t *testing.T) {
			cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
				sites := startSites(t, w, "records", shards...)
				for i, s := range sites {
					s.duplicateTo(sites[1-i], "")
					s.awaitDelivery()
				}
				time.Sleep(10 * time.Second) // for each sender to notice the other
				pass(time.Hour, sites...)
				test(t, sites[0], sites[1])
			})
		})
	}
}

// spreadKeys returns enough keys to reach every shard, in ascending order.
func spreadKeys(prefix string) (keys []string) {
	for i := range 6 {
		keys = append(keys, fmt.Sprint(prefix, i))
	}
	return keys
}

func (s *site) putAll(keys []string) {
	for _, k := range keys {
		s.put(table, k)
	}
}

func (s *site) removeAll(keys []string) {
	for _, k := range keys {
		s.remove(k)
	}
}

// awaitAgreement waits until both duplications follow, and both tables have the given records.
func awaitAgreement(a, b *site, keys ...string) {
	a.awaitDelivery()
	b.awaitDelivery()
	a.awaitRecords(table, keys...)
	b.awaitRecords(table, keys...)
}

func TestWritesOfTheLastSecondsBeforeALongOutageStayDeleted(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *site) {
		kept, sent := spreadKeys("kept"), spreadKeys("sent")
		taken := spreadKeys("taken")
		a.putAll(slices.Concat(kept, sent))
		b.awaitRecords(table, slices.Concat(kept, sent)...)
		b.putAll(taken)
		a.awaitRecords(table, slices.Concat(kept, sent, taken)...)
		a.Stop(a.Replicas()[0])
		b.removeAll(slices.Concat(sent, taken))
		pass(2*day, a, b)
		time.Sleep(requestTime) // skipped time ends no request
		a.Restart(a.Replicas()[0])
		awaitAgreement(a, b, kept...)
	})
}

func TestLateCopiesTellDeletedRecordsFromUndeliveredOnes(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *site) {
		sent, waiting := spreadKeys("sent"), spreadKeys("waiting")
		a.putAll(sent)
		b.awaitRecords(table, sent...)
		a.pause()
		b.pause()
		a.putAll(waiting)
		b.removeAll(sent)
		forgetDeletes(a, b)
		a.splitAndMove()
		b.splitAndMove()

		b.run("dup resume %s", table)
		b.awaitDelivery()
		a.awaitRecords(table, waiting...)
		a.run("dup resume %s", table)
		awaitAgreement(a, b, waiting...)
	})
}

// The receiver's stored progress is left from the first duplication, and must not shorten the copy of the second.
func TestNewDuplicationSendsWhatAnEarlierOneHadDelivered(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *site) {
		sent := spreadKeys("sent")
		a.putAll(sent)
		b.awaitRecords(table, sent...)
		a.run("dup rm %s", table)
		b.run("dup rm %s", table)
		time.Sleep(3 * time.Second) // for the senders to stop
		b.removeAll(sent)
		forgetDeletes(a, b)
		a.duplicateTo(b, "")
		b.duplicateTo(a, "")
		awaitAgreement(a, b, sent...)
	})
}

// beginLongCopy makes a send a full copy of several parts, and waits until a record has arrived at b. It returns the
// keys of all records, and the key of that one.
func beginLongCopy(t *testing.T, a, b *site) (keys []string, arrived string) {
	a.pause()
	value := bytes.Repeat([]byte("x"), 600<<10)
	for i := range 10 {
		keys = append(keys, fmt.Sprint("large", i))
		require.NoError(t, a.client.Table(table).Set(t.Context(), []byte(keys[i]), []byte(keys[i]), value))
	}
	pass(16*time.Hour, a, b)
	a.Net().SetLink(a.Host(a.Replicas()[0]), b.Host(b.Replicas()[0]), memnet.Link{Delay: time.Second})
	a.run("dup resume %s", table)
	b.Eventually("a record has arrived", func() (err error) {
		for _, arrived = range keys {
			if _, err = b.client.Table(table).Get(t.Context(), []byte(arrived), []byte(arrived)); err == nil {
				break
			}
		}
		return err
	})
	return keys, arrived
}

func TestCopyThatALongOutageInterruptsStopsBothDirections(t *testing.T) {
	withPair(t, func(t *testing.T, a, b *site) {
		_, arrived := beginLongCopy(t, a, b)
		a.Stop(a.Replicas()[0])
		b.Net().Heal()
		b.remove(arrived)
		pass(2*day, a, b)
		time.Sleep(requestTime)
		a.Restart(a.Replicas()[0])
		for _, s := range []*site{a, b} {
			s.awaitOutput("dup ls", "a full copy was interrupted")
		}

		// The operator keeps b. Neither the first dup rm nor a restart may let the copy into b continue.
		b.run("dup rm %s", table)
		a.Stop(a.Replicas()[0])
		a.Restart(a.Replicas()[0])
		time.Sleep(time.Minute)
		a.awaitOutput("dup ls", "a full copy was interrupted")
		_, err := b.client.Table(table).Get(t.Context(), []byte(arrived), []byte(arrived))
		require.ErrorIs(t, err, client.ErrNotFound)

		a.run("dup rm %s", table)
		a.run("table drop %s", table)
		b.duplicateTo(a, "")
		b.awaitDelivery()
		a.duplicateTo(b, "")
		a.awaitDelivery()
		_, err = a.client.Table(table).Get(t.Context(), []byte(arrived), []byte(arrived))
		require.ErrorIs(t, err, client.ErrNotFound)
	})
}

func TestOneWayCopyThatALongOutageInterruptsStops(t *testing.T) {
	skip.IfShort(t)
	withLinks(t, oneWay, func(t *testing.T, a, b, c *site) {
		_, arrived := beginLongCopy(t, a, b)
		a.outage(func() {
			b.Net().Heal()
			b.remove(arrived)
		}, b, c)
		a.awaitStop(b, "a full copy was interrupted")
		b.requireAbsent([]string{arrived})
	})
}

func TestCopyContinuesAfterAShortOutageOrPause(t *testing.T) {
	for name, interrupt := range map[string]func(a, b *site, meanwhile func()){
		"outage": func(a, b *site, meanwhile func()) {
			a.Stop(a.Replicas()[0])
			meanwhile()
			pass(16*time.Hour, a, b)
			time.Sleep(requestTime)
			a.Restart(a.Replicas()[0])
		},
		"pause": func(a, b *site, meanwhile func()) {
			a.pause()
			meanwhile()
			b.awaitDelivery()
			pass(16*time.Hour, a, b)
			a.run("dup resume %s", table)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withPair(t, func(t *testing.T, a, b *site) {
				keys, arrived := beginLongCopy(t, a, b)
				interrupt(a, b, func() {
					b.Net().Heal()
					b.remove(arrived)
				})
				awaitAgreement(a, b, slices.DeleteFunc(keys, func(k string) bool { return k == arrived })...)
			})
		})
	}
}
