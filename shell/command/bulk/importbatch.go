package bulk

import (
	"encoding/binary"
	"hash/maphash"

	"github.com/arionkv/arion/shell/transfer"
)

// importBatchBytes is the size at which a batch is cut off. It bounds the memory of an import with large
// records.
const importBatchBytes = 4 << 20

// usualBatchSize is the default of --max_batch_count.
const usualBatchSize = 2000

// An inputBatch is the result of reading a part of a file.
type inputBatch struct {
	importBatch          // the records that are well formed and have not expired
	wholeKeys   [][]byte // see transfer.Record.BeginsKey
	rejects     []rejectedRow
	expired     int64
	read        int     // counts all of these, because a resumed import must skip them all
	part        float64 // see openedFile.part
	last        bool    // the file has ended
	err         error
	unreadable  bool // err is the file's fault
}

func newInputBatch(size int) *inputBatch {
	b, room := &inputBatch{}, min(size, usualBatchSize)
	b.records, b.lines = make([]transfer.Record, 0, room), make([]int64, 0, room)
	return b
}

func (b *inputBatch) addReject(bad rejectedRow) {
	b.rejects = append(b.rejects, bad)
	b.bytes += len(bad.Text)
	if bad.record != nil {
		b.bytes += len(bad.record.Value)
	}
}

// importBatch holds the records that one import step writes, in file order.
type importBatch struct {
	records  []transfer.Record
	lines    []int64
	bytes    int
	distinct bool // the keys are known to be distinct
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

// hasDistinctKeys compares hashes, so it copies no keys, but may return false for distinct keys.
func (b *importBatch) hasDistinctKeys() bool {
	seed, hashes := maphash.MakeSeed(), make(map[uint64]struct{}, len(b.records))
	var key []byte
	for _, r := range b.records {
		key = appendIdentity(key[:0], r)
		hashes[maphash.Bytes(seed, key)] = struct{}{}
	}
	return len(hashes) == len(b.records)
}

// splitRepeats removes records with duplicate keys from the batch. The writes of a batch run concurrently, so an
// earlier line of the file could otherwise overwrite a later line.
//
// The returned batch contains the last record for each key. The returned map is keyed by an index in that batch,
// and holds the earlier records with the same key.
func (b *importBatch) splitRepeats() (last *importBatch, replaced map[int]*importBatch) {
	if b.distinct {
		return b, nil
	}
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

// rounds divides the batch into batches with distinct keys. Writing them one after another writes the records of each
// key in the order of the file.
func (b *importBatch) rounds() (rounds []*importBatch) {
	seen := make(map[string]int, len(b.records))
	for i, r := range b.records {
		key := string(appendIdentity(nil, r))
		if seen[key] == len(rounds) {
			rounds = append(rounds, &importBatch{})
		}
		rounds[seen[key]].add(r, b.lines[i])
		seen[key]++
	}
	return rounds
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
