package aerospike

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/test/skip"
)

// countedReads stands between a scan and the gate.
type countedReads struct {
	gate.Caller
	reads int
}

func (c *countedReads) Rows(rows kv.Rows) {
	c.reads++
	c.Caller.Rows(rows)
}

// pager scans as a client does, with a cursor for each partition.
type pager struct {
	cursors [aerospike.Partitions]string
	found   []int
}

func (p *pager) request(size int) request {
	var partitions []byte
	for i, digest := range p.cursors {
		if digest == "" {
			partitions = binary.LittleEndian.AppendUint16(partitions, uint16(i))
		}
	}
	return scan("s").with(aerospike.FieldPartitions, string(partitions)).
		with(aerospike.FieldDigests, strings.Join(p.cursors[:], "")).with(aerospike.FieldMaxRecords, u64(size))
}

// next reads a page, and returns its number of reads and what they have skipped.
func (p *pager) next(s *server, size int) (int, skipped) {
	one, sent := s.detached()
	q := new(query)
	counter := &countedReads{Caller: q}
	q.bind(one, &new(p.request(size)).Message, counter)
	require.NoError(s.t, errors.Join(q.run(), one.flush()))
	for _, m := range *sent {
		require.Zero(s.t, m.Result)
		if digest := m.Fields.Get(aerospike.FieldDigest); digest != nil {
			p.cursors[aerospike.PartitionOf(digest)], p.found = string(digest), append(p.found, number(m))
		}
	}
	return counter.reads, q.skipped
}

// inPartition writes the record n of a partition. Its records are stored in the order of their numbers.
func inPartition(partition, n int) request {
	digest := string(binary.LittleEndian.AppendUint16(nil, uint16(partition))) + u64(n) + strings.Repeat("x", 10)
	return add("s", n, n).with(aerospike.FieldDigest, digest)
}

func TestCostOfAPageFollowsItsRecords(t *testing.T) {
	leader, follower := pair(t)
	all := leader.dial("root").fill(1000)
	for _, s := range []*server{leader, follower} {
		var p pager
		for range 10 {
			reads, skipped := p.next(s, 100)
			require.LessOrEqual(t, reads, 2, "one for each shard")
			require.Zero(t, skipped.cost)
		}
		reads, _ := p.next(s, 100)
		require.Less(t, reads, 12, "the last page checks some 900 cursors")
		require.ElementsMatch(t, all, p.found)
	}
}

// Skipping large records would cost more than a read for each cursor. Either way, later writes are found.
func TestScanFindsRecordsAfterLowerCursors(t *testing.T) {
	skip.IfShort(t)
	for _, size := range []int{1, seekCost} {
		t.Run("", func(t *testing.T) {
			leader, follower := pair(t)
			c, pagers := leader.dial("root"), map[*server]*pager{leader: {}, follower: {}}
			var all []int
			pad := strings.Repeat("x", size)
			write := func(each int) {
				var rows []request
				for partition := 2030; partition < 2070; partition++ { // in both shards
					for range each {
						n := len(all)
						all = append(all, n)
						rows = append(rows, inPartition(partition, n).op(bins.OpWrite, bins.ParticleBytes, "pad", pad))
					}
				}
				c.numbers(batch(rows...))
			}
			write(3)
			for s, p := range pagers {
				p.next(s, 0)
			}
			write(1)
			for s, p := range pagers {
				for range 6 {
					_, skipped := p.next(s, 7)
					require.Equal(t, size == seekCost, skipped.costly())
					require.LessOrEqual(t, skipped.cost, firstSkips*2*seekCost)
				}
				require.ElementsMatch(t, all, p.found)
			}
		})
	}
}

func TestResumedScanReadsALostPageAgain(t *testing.T) {
	s, c := alone(t)
	var p pager
	var want []int
	for n := range 24 {
		m := inPartition(2045+n/4, n)
		c.expect(aerospike.OK, m)
		if n%4 < 2 {
			p.cursors[2045+n/4] = string(m.Fields.Get(aerospike.FieldDigest))
		} else {
			want = append(want, n)
		}
	}
	for name, fail := range passingFaults {
		for page := range 5 {
			found, unavailable, result := s.queryWith(failingPage{before: page, fail: fail}, p.request(0))
			require.ElementsMatch(t, want, found, "%s at page %d", name, page)
			require.Empty(t, unavailable)
			require.Zero(t, result)
		}
	}
}
