package duplicate

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/front/aerospike/ael"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/wire"
)

// above returns the expression that the bin n is greater than a number below 128.
func above(n byte) string {
	return base64.StdEncoding.EncodeToString(append([]byte("\x93\x03\x93\x51\x02\xa1n"), n))
}

func TestFilter(t *testing.T) {
	t.Parallel()
	a, b := startModel(t, "bins", 1, 1), startModel(t, "bins", 1, 1)
	here, there := wire.DialAerospike(t, a.Addr(a.Replicas()[0])), wire.DialAerospike(t, b.Addr(b.Replicas()[0]))
	name := func(n uint64) *client.BinRecord { return client.BinName("s", fmt.Sprint(n)) }
	write := func(to *wire.Aerospike, numbers ...uint64) {
		for _, n := range numbers {
			require.Zero(t, to.Add(table, "s", name(n).Digest, n))
		}
	}
	holds := func(at *wire.Aerospike, want ...uint64) {
		t.Helper()
		cluster.Eventually(t, patience, fmt.Sprint("the records ", want), func() error {
			var found []uint64
			for n := range uint64(10) {
				if _, result := at.Number(table, "s", name(n).Digest); result == 0 {
					found = append(found, n)
				}
			}
			if !slices.Equal(found, want) {
				return fmt.Errorf("%w: %v", errDifferent, found)
			}
			return nil
		})
	}
	const set = "xdr-set-filter:dc=eu;namespace=t;exp="
	require.Contains(t, here.Ask(set+above(1)), "ERROR:4:the namespace has no duplication")

	write(here, 1, 3, 4)
	a.shell("dup add t --name eu --xdr_filter " + above(2) + " --to " + b.MetaList())
	holds(there, 3, 4)
	for _, mistake := range []string{set, set + "%", set + "AQ==", "xdr-set-filter:dc=us;namespace=t;exp=null"} {
		require.Regexp(t, "^ERROR:4:", here.Ask(mistake), mistake)
	}

	require.Equal(t, "ok", here.Ask(set+above(6)))
	require.Eventually(t, func() bool { return here.Ask("xdr-get-filter:dc=eu;b64=true") == "namespace=t:exp="+above(6) }, patience, time.Millisecond)
	write(here, 5, 7)
	_, err := a.bins().Operate(t.Context(), name(3), nil, client.BinWrite{Remove: true})
	require.NoError(t, err)
	holds(there, 4, 7)

	// The copy that comes back lacks the withheld records, and must not delete them.
	write(there, 8)
	b.sendTo(1, a)
	holds(here, 1, 4, 5, 7, 8)
	require.Equal(t, "ok", there.Ask("xdr-set-filter:dc=us;namespace=t;exp=null"), "the only one takes the name")

	out, err := arion(t, "--meta "+a.MetaList()+" dup switch t")
	require.Error(t, err)
	require.Contains(t, out, "has a filter")
	require.Equal(t, "ok", here.Ask(set+"null"))
	write(here, 2)
	holds(there, 2, 4, 7, 8)
}

// setFilter calls xdr-set-filter for the duplication eu.
func (s *site) setFilter(expression string) {
	s.t.Helper()
	time.Sleep(time.Second)
	require.NoError(s.t, s.withBins(table, func(b *client.Bins) error {
		answer, err := b.Info(s.t.Context(), "xdr-set-filter:dc=eu;namespace=t;exp="+expression)
		require.Equal(s.t, "ok", answer)
		return err
	}))
	time.Sleep(time.Second)
}

func (s *site) pause() {
	s.run("dup pause %s", table)
	time.Sleep(3 * time.Second) // for the sender to stop
}

func (s *site) removeFromSet(set string) {
	require.NoError(s.t, s.withBins(table, func(b *client.Bins) error {
		_, err := b.Operate(s.t.Context(), client.BinName(set, "k"), nil, client.BinWrite{Remove: true})
		return err
	}))
}

func withFilter(t *testing.T, filter string, test func(t *testing.T, a, b *site)) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		sites := startSites(t, w, "bins", 2, 1)
		sites[0].duplicateTo(sites[1], "--name eu --xdr_filter "+filter)
		test(t, sites[0], sites[1])
	})
}

func TestRemovedFilterStillWithholdsEarlierWrites(t *testing.T) {
	withFilter(t, above(2), func(t *testing.T, a, b *site) {
		a.putInSet(table, "withheld", 1)
		a.putInSet(table, "sent", 5)
		b.awaitSets(table, "sent")
		a.pause()
		a.putInSet(table, "pending", 1)
		a.setFilter("null")
		a.putInSet(table, "later", 1)
		a.run("dup resume %s", table)
		a.awaitDelivery()
		b.awaitSets(table, "later", "sent")

		a.pause()
		a.putInSet(table, "copied", 1)
		pass(16*time.Hour, a, b)
		a.run("dup resume %s", table)
		a.awaitDelivery()
		b.awaitSets(table, "copied", "later", "sent")
		require.Contains(t, a.run("dup ls -o json"), "the copy is incomplete")
		a.refuses("has had one", "dup switch %s --keep_later_writes", table)

		a.run("dup rm %s", table)
		a.duplicateTo(b, "")
		b.awaitSets(table, "copied", "later", "pending", "sent", "withheld")
		a.run("dup switch %s", table)
	})
}

func TestFilteredDuplicationDeliversDeletesOrStops(t *testing.T) {
	withFilter(t, above(2), func(t *testing.T, a, b *site) {
		for _, set := range []string{"early", "kept", "late"} {
			a.putInSet(table, set, 5)
		}
		b.awaitSets(table, "early", "kept", "late")
		time.Sleep(10 * time.Second) // for the senders to store their progress
		a.pause()
		for range 8 {
			pass(8*time.Hour, a, b)
			time.Sleep(time.Second) // a paused sender wakes once a second
		}
		a.removeFromSet("late")
		pass(16*time.Hour, a, b) // only a tombstone in a full copy can deliver the delete now
		a.run("dup resume %s", table)
		a.awaitDelivery()
		b.awaitSets(table, "early", "kept")

		a.pause()
		a.removeFromSet("early")
		pass(2*day, a, b)
		a.run("dup resume %s", table)
		a.awaitOutput("dup ls -o json", "copy the table afresh")
		require.Contains(t, a.run("dup ls -o json"), `"stopped"`)

		a.putInSet(table, "withheld", 1)
		a.copyAfresh(b)
		a.awaitDelivery()
		b.awaitSets(table, "kept")
	})
}

func TestUndecidedFilterStopsTheDuplication(t *testing.T) {
	costly, err := ael.Compile(strings.Repeat("$.s.contains(needle: 'y') or ", 10)+"$.s.strlen() == 1", ael.Filter)
	require.NoError(t, err)
	withFilter(t, base64.StdEncoding.EncodeToString(costly.Expression), func(t *testing.T, a, b *site) {
		write := func(set string, size int) {
			ops := []bins.Op{{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "s", Value: make([]byte, size)}}
			require.NoError(t, a.withBins(table, func(b *client.Bins) error {
				_, err := b.Operate(t.Context(), client.BinName(set, "k"), ops, client.BinWrite{})
				return err
			}))
		}
		a.putInSet(table, "unknown", 1) // lacks the bin, so it is excluded
		write("small", 1)
		b.awaitSets(table, "small")
		a.awaitDelivery()

		write("large", 900_000)
		a.awaitOutput("dup ls -o json", fmt.Sprintf("%x", client.BinName("large", "k").Digest))
		a.setFilter("null")
		b.awaitSets(table, "large", "small")
	})
}
