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
	holds(there, 1, 4, 5, 7, 8)
}

func TestDoctorReportsRecordsThatAFilterCouldNotDecide(t *testing.T) {
	t.Parallel()
	a, b := startModel(t, "bins", 1, 1), startModel(t, "bins", 1, 1)
	costly, err := ael.Compile(strings.Repeat("$.s.contains(needle: 'y') or ", 10)+"$.s.strlen() == 1", ael.Filter)
	require.NoError(t, err)
	a.shell("dup add t --name eu --xdr_filter " + base64.StdEncoding.EncodeToString(costly.Expression) +
		" --to " + b.MetaList())
	here, there := a.bins(), b.bins()
	large, small := client.BinName("s", "large"), client.BinName("s", "small")
	write := func(name *client.BinRecord, size int) {
		text := bins.Op{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "s", Value: make([]byte, size)}
		_, err := here.Operate(t.Context(), name, []bins.Op{text}, client.BinWrite{})
		require.NoError(t, err)
	}
	write(large, 900_000)
	write(small, 1)
	cluster.Eventually(t, patience, "the later record, and a warning", func() error {
		if _, err := there.Get(t.Context(), small.Set, small.Digest); err != nil {
			return err
		}
		out, _ := arion(t, "--meta "+a.MetaList()+" doctor") // a finding may set the exit status
		if !strings.Contains(out, "a duplication has skipped records") {
			return fmt.Errorf("%w: %s", errDifferent, out)
		}
		return nil
	})
	_, err = there.Get(t.Context(), large.Set, large.Digest)
	require.ErrorIs(t, err, client.ErrNotFound)
}
