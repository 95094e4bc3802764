package bulk

import (
	"encoding/binary"
	"fmt"
	"hash/maphash"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// importBatchBytes is the size at which a batch is cut off. It bounds the memory of an import with large
// records.
const importBatchBytes = 4 << 20

// importBatch holds the records that one import step writes, in file order.
type importBatch struct {
	records []transfer.Record
	lines   []int64
	bytes   int
}

func (b *importBatch) add(r transfer.Record, line int64) {
	b.records, b.lines = append(b.records, r), append(b.lines, line)
	b.bytes += len(r.HashKey) + len(r.SortKey) + len(r.Value)
	if r.Bins != nil {
		const perBin = 64 // memory overhead of a bin, excluding its name and value
		b.bytes += len(r.Bins.Key)
		for _, bin := range r.Bins.Bins {
			b.bytes += perBin + len(bin.Name) + len(bin.Value)
		}
	}
	if r.Ordered != nil {
		b.bytes += len(r.Ordered.PartitionKey)
		for _, x := range r.Ordered.Indexes {
			b.bytes += len(x.Index) + len(x.Key)
		}
	}
}

// splitRepeats removes records with duplicate keys from the batch. The writes of a batch run concurrently, so an
// earlier line of the file could otherwise overwrite a later line.
//
// The returned batch contains the last record for each key. The returned map is keyed by an index in that batch,
// and holds the earlier records with the same key.
func (b *importBatch) splitRepeats() (last *importBatch, replaced map[int]*importBatch) {
	last, replaced = &importBatch{}, map[int]*importBatch{}
	places := make(map[string]int, len(b.records))
	var key []byte
	for i, r := range b.records {
		key = appendIdentity(key[:0], r)
		at, repeated := places[string(key)]
		if !repeated {
			places[string(key)] = len(last.records)
			last.add(r, b.lines[i])
			continue
		}
		if replaced[at] == nil {
			replaced[at] = &importBatch{}
		}
		replaced[at].add(last.records[at], last.lines[at])
		last.records[at], last.lines[at] = r, b.lines[i]
	}
	return last, replaced
}

// appendIdentity appends the identity of r to dst. Two records have the same identity if writing one replaces
// the other.
func appendIdentity(dst []byte, r transfer.Record) []byte {
	if r.Bins != nil {
		return append(dst, r.Bins.Digest...)
	}
	dst = append(binary.AppendUvarint(dst, uint64(len(r.HashKey))), r.HashKey...)
	if r.Ordered != nil {
		return append(dst, r.Ordered.PartitionKey...)
	}
	return append(dst, r.SortKey...)
}

// repeatCounter counts the records whose key has already appeared in the input, which suggests that the wrong
// key column was chosen. To bound memory, it keeps key hashes in a fixed-size table in which a collision
// evicts the older key, so the count is a lower bound.
type repeatCounter struct {
	seed     maphash.Seed
	pages    [repeatSlots / slotsPerPage]*[slotsPerPage]uint64 // allocated on first use, since most files are small
	key      []byte
	count    int64
	first    string // the file and line of the first repeated key
	firstKey string
}

const repeatSlots, slotsPerPage = 1 << 20, 1 << 10

func (c *repeatCounter) see(r transfer.Record, inFile func(string) string, line int64) {
	if c.key == nil {
		c.seed = maphash.MakeSeed()
	}
	c.key = appendIdentity(c.key[:0], r)
	hash := maphash.Bytes(c.seed, c.key)
	page := &c.pages[hash%repeatSlots/slotsPerPage]
	if *page == nil {
		*page = new([slotsPerPage]uint64)
	}
	if slot := &(*page)[hash%slotsPerPage]; *slot != hash {
		*slot = hash
	} else if c.count++; c.count == 1 {
		c.first = inFile(fmt.Sprintf("line %d", line))
		c.firstKey = describeKey(r)
	}
}

// describeKey formats the key of r for use in a message. Long keys are truncated.
func describeKey(r transfer.Record) string {
	switch {
	case r.Bins != nil && len(r.Bins.Key) > 0:
		return fmt.Sprintf("the key %.60s", bins.AppendJSON(nil, r.Bins.Key[0], r.Bins.Key[1:]))
	case r.Bins != nil:
		return fmt.Sprintf("the digest %x", r.Bins.Digest)
	case len(r.SortKey) > 0:
		return fmt.Sprintf("the hash key %.60q with the sort key %.60q", r.HashKey, r.SortKey)
	}
	return fmt.Sprintf("the key %.60q", r.HashKey)
}

func (c *repeatCounter) warnings() []warn.Warning {
	if c.count == 0 {
		return nil
	}
	return []warn.Warning{warn.DuplicateKey.With(c.firstKey, plural.Count(c.count, "record")).At(c.first)}
}
