package query

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
)

// Every page of every shard may contribute to a group, so no group is complete before the last reply. An encoded row
// takes a tenth of the memory of its accumulators. A Run therefore keeps the rows encoded, in partitions by the hash of
// their keys, and merges one partition at a time. If the rows outgrow their memory even after a merge, the Run drops
// some partitions, and reads the table again for those.

const (
	groupPartitions = 256
	// firstMergeBytes is the size of the rows at which they are first merged.
	firstMergeBytes = 2 << 20
	// maxPartitionBytes limits the memory for the groups of one partition while it is merged.
	maxPartitionBytes = 64 << 20
	// unreservedBytes is the memory for rows, and that for one partition, which needs no call of Table.Reserve.
	unreservedBytes = 16 << 20
	maxChunkBytes   = 16 << 10
)

var (
	errPartitionTooLarge = fmt.Errorf("a group has more than about %d million distinct values, or there are too many "+
		"groups; narrow the filter", maxPartitionBytes/(2*fingerprintBytes)/1_000_000)
	errNoGroupMemory = errors.New("the server has too little free memory for the groups; try again, narrow the " +
		"filter, or use the shell")
)

// A groupMerger merges the shards' partial results in bounded memory.
type groupMerger struct {
	merged *grouping // the groups of one partition
	// partitions holds chunks of rows. A row is two fields, its key and its value.
	partitions [][][]byte
	// from and to are the range of partitions that the current pass over the table collects.
	from, to int

	// The rows take bytes, and must be merged above limit, which can grow up to maxLimit.
	bytes, limit, maxLimit int
	// sparse is true if the latest merge found few rows with the same key.
	sparse bool
	// mergeLimit is the memory that merged may use without another reservation.
	mergeLimit int
	reserve    func(bytes int) bool
}

func newGroupMerger(f *fold, maxBytes int, reserve func(int) bool) *groupMerger {
	partitions := groupPartitions
	if f.groupBy == nil {
		partitions = 1
	}
	return &groupMerger{
		merged: newGrouping(f), partitions: make([][][]byte, partitions), to: partitions,
		limit: min(firstMergeBytes, maxBytes), maxLimit: maxBytes, mergeLimit: unreservedBytes, reserve: reserve,
	}
}

// restartPass discards the rows of the current pass.
func (m *groupMerger) restartPass() {
	clear(m.partitions)
	m.bytes = 0
}

// nextPass selects the partitions of the next pass, and reports whether there are any.
func (m *groupMerger) nextPass() bool {
	m.from, m.to = m.to, min(m.to+(m.to-m.from), len(m.partitions))
	return m.from < m.to
}

// add copies the rows of a reply that belong to the current pass.
func (m *groupMerger) add(rows []kv.Row) error {
	for i := range rows {
		hash := maphash.Bytes(groupSeed, rows[i].Key) >> 32 // a groupTable uses the low half
		if p := int(hash * uint64(len(m.partitions)) >> 32); m.from <= p && p < m.to {
			m.store(p, rows[i].Key, rows[i].Value)
		}
	}
	if m.bytes <= m.limit || (m.sparse && m.grow()) {
		return nil
	}
	return m.makeRoom()
}

func (m *groupMerger) store(p int, key, value []byte) {
	chunks, size := m.partitions[p], len(key)+len(value)+2*binary.MaxVarintLen32
	var last []byte
	if len(chunks) > 0 {
		last = chunks[len(chunks)-1]
	}
	if len(last)+size > cap(last) {
		last = make([]byte, 0, max(size, min(2*cap(last), maxChunkBytes, m.limit/groupPartitions/4)))
		chunks = append(chunks, last)
		m.partitions[p] = chunks
		m.bytes += cap(last)
	}
	chunks[len(chunks)-1] = appendField(appendField(last, key), value)
}

// grow doubles the memory for rows, and reports whether it could.
func (m *groupMerger) grow() bool {
	more := min(m.limit, m.maxLimit-m.limit)
	if more <= 0 || (m.limit >= unreservedBytes && !m.mayUse(more)) {
		return false
	}
	m.limit += more
	return true
}

func (m *groupMerger) mayUse(bytes int) bool { return m.reserve == nil || m.reserve(bytes) }

// makeRoom leaves one row for each group. If that frees too little memory, it leaves partitions to a later pass.
func (m *groupMerger) makeRoom() error {
	before := m.bytes
	var states []byte
	for p := m.from; p < m.to; p++ {
		if err := m.merge(p); err != nil {
			return err
		}
		for key, group := range m.merged.groups.all() {
			states = m.merged.appendStates(states[:0], group)
			m.store(p, key, states)
		}
	}
	m.sparse = m.bytes > before/2
	for m.bytes > m.limit*3/4 && !m.grow() {
		if m.to-m.from == 1 {
			m.limit = 2 * m.bytes // merge has limited the size of the partition
			break
		}
		m.to--
		m.remove(m.to)
	}
	return nil
}

// remove empties a partition, and returns its chunks.
func (m *groupMerger) remove(p int) (chunks [][]byte) {
	chunks, m.partitions[p] = m.partitions[p], nil
	for _, chunk := range chunks {
		m.bytes -= cap(chunk)
	}
	return chunks
}

// merge moves the rows of a partition to m.merged, in place of its groups.
func (m *groupMerger) merge(p int) error {
	m.merged.groups.reset()
	m.merged.bytes = 0
	for _, chunk := range m.remove(p) {
		for c := cursor.New(chunk, kv.ErrWire); c.Len() > 0; {
			if err := m.merged.mergeRow(c.Field(), c.Field()); err != nil {
				return err
			}
		}
		for ; m.merged.size() > m.mergeLimit; m.mergeLimit += unreservedBytes {
			if m.mergeLimit >= maxPartitionBytes {
				return &Refusal{ErrTooLarge, errPartitionTooLarge}
			}
			if !m.mayUse(unreservedBytes) {
				return &Refusal{ErrTooLarge, errNoGroupMemory}
			}
		}
	}
	return nil
}

// finishPass calls visit for each group of the current pass.
func (m *groupMerger) finishPass(visit func(key []byte, group []accumulator) error) error {
	for p := m.from; p < m.to; p++ {
		if m.partitions[p] == nil {
			continue
		}
		if err := m.merge(p); err != nil {
			return err
		}
		for key, group := range m.merged.groups.all() {
			if err := visit(key, group); err != nil {
				return err
			}
		}
	}
	return nil
}
