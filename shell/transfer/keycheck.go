package transfer

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"math"
	"slices"

	"github.com/arionkv/arion/internal/extsort"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// KeyCheck finds different records with the same key, and sort keys that would not sort by their values. It sorts the
// keys of all records, in a temporary file if they do not fit in memory. It must be closed.
type KeyCheck struct {
	options Options
	sorter  extsort.Sorter
	spool   Spool
	digest  maphash.Hash
	entry   []byte
	file    int          // index of the current file
	ownKeys map[int]bool // by file; see Report
	sampled []string     // see SampledHashKeys
}

const (
	// storedFile takes the place of a file's index in the entries of stored records.
	storedFile = math.MaxInt32
	// sampledHashKeys is the number of hash keys whose stored sort keys are compared with those of the input.
	sampledHashKeys = 100
)

// keyCheckMemory is the size of the keys that a KeyCheck holds in memory.
const keyCheckMemory = 32 << 20

// longestCheckedKey is the length above which a key is represented by its beginning and its hash.
const longestCheckedKey = 200

// NewKeyCheck returns a check for the records that are read with the given options.
func NewKeyCheck(o Options) *KeyCheck {
	k := &KeyCheck{options: o, ownKeys: map[int]bool{}}
	k.sorter = extsort.Sorter{Spool: &k.spool, Memory: keyCheckMemory}
	return k
}

// Close removes the temporary file.
func (k *KeyCheck) Close() error { return k.spool.Close() }

// A keyEntry describes one record. Entries sort by hash key, sort key, file and line:
//
//	length of the hash key u8 | hash key | sort key | 0 | 0 | file u32 | line u64 | digest of the value u64
//
// A zero byte in the sort key is followed by 0xff, so that the entries of one key are adjacent.
type keyEntry []byte

const keyEntryTail = 2 + 4 + 8 + 8

func (e keyEntry) keys() []byte    { return e[:len(e)-keyEntryTail] }
func (e keyEntry) hashKey() []byte { return e[1 : 1+int(e[0])] }
func (e keyEntry) sortKey() []byte { return e.keys()[1+int(e[0]):] }
func (e keyEntry) file() int       { return int(binary.BigEndian.Uint32(e[len(e)-20:])) }
func (e keyEntry) line() int64     { return int64(binary.BigEndian.Uint64(e[len(e)-16:])) }
func (e keyEntry) digest() []byte  { return e[len(e)-8:] }

func (e keyEntry) sharesHashKey(other keyEntry) bool {
	return other != nil && bytes.Equal(e.hashKey(), other.hashKey())
}

// BeginFile sets the index of the file that the following records come from. If the file has a table's own keys,
// their order is not checked, and they may recur in other such files.
func (k *KeyCheck) BeginFile(index int, ownKeys bool) { k.file, k.ownKeys[index] = index, ownKeys }

// SampledHashKeys returns the first hash keys whose sort keys could be numbers or times.
func (k *KeyCheck) SampledHashKeys() []string { return k.sampled }

// AddStored records the keys of a record that the table already has.
func (k *KeyCheck) AddStored(hashKey, sortKey []byte) error {
	return k.addEntry(hashKey, sortKey, storedFile, 0)
}

// Add records that r starts in the given line of the current file.
func (k *KeyCheck) Add(r Record, line int64) error {
	samples := len(k.sampled) < sampledHashKeys && !k.options.Spread && !k.ownKeys[k.file] &&
		0 < len(r.HashKey) && len(r.HashKey) <= longestCheckedKey && bytes.ContainsAny(r.SortKey, "0123456789")
	if samples && !slices.Contains(k.sampled, string(r.HashKey)) {
		k.sampled = append(k.sampled, string(r.HashKey))
	}
	if r.Ordered != nil {
		r.SortKey = []byte(r.Ordered.PartitionKey)
	}
	k.digest.Reset()
	_, _ = k.digest.Write(r.Value) // never fails
	maphash.WriteComparable(&k.digest, r.Expires.Unix())
	if b := r.Bins; b != nil {
		r.HashKey, r.SortKey = b.Digest, []byte(b.Set)
		if len(b.Key) > 0 {
			r.HashKey = bins.AppendJSON(nil, b.Key[0], b.Key[1:])
		}
		for _, bin := range b.Bins {
			_, _ = fmt.Fprintf(&k.digest, "%q %d %d %s", bin.Name, bin.Particle, len(bin.Value), bin.Value)
		}
	}
	return k.addEntry(r.HashKey, r.SortKey, k.file, line)
}

func (k *KeyCheck) addEntry(hashKey, sortKey []byte, file int, line int64) error {
	hashKey = shortened(hashKey)
	e := append(append(k.entry[:0], byte(len(hashKey))), hashKey...)
	for _, b := range shortened(sortKey) {
		e = append(e, b)
		if b == 0 {
			e = append(e, 0xff)
		}
	}
	e = binary.BigEndian.AppendUint32(append(e, 0, 0), uint32(file))
	k.entry = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(e, uint64(line)), k.digest.Sum64())
	return k.sorter.Add(k.entry)
}

func shortened(key []byte) []byte {
	if len(key) <= longestCheckedKey {
		return key
	}
	sum := sha256.Sum256(key)
	return append(key[:longestCheckedKey:longestCheckedKey], sum[:]...)
}

// Conclude returns the refusals and remarks about all records. place describes a line of a file.
func (k *KeyCheck) Conclude(place func(file int, line int64) string) (found []warn.Warning, err error) {
	var previous, lastStored, neighbour keyEntry // the last entry of the input, of the table, and of either
	var different, identical int64
	var example string
	order, stored := newOrderCheck(&k.options, false), newOrderCheck(&k.options, false)
	merged := newOrderCheck(&k.options, true)
	err = k.sorter.Each(func(entry []byte) {
		e := keyEntry(entry)
		if e.sharesHashKey(neighbour) && (e.file() == storedFile) != (neighbour.file() == storedFile) {
			merged.observe(neighbour.sortKey(), e.sortKey())
		}
		neighbour = append(neighbour[:0], entry...)
		switch {
		case e.file() == storedFile:
			if e.sharesHashKey(lastStored) {
				stored.observe(lastStored.sortKey(), e.sortKey())
			}
			lastStored = append(lastStored[:0], entry...)
			return
		case !e.sharesHashKey(previous):
		case k.ownKeys[e.file()] && k.ownKeys[previous.file()] &&
			(e.file() != previous.file() || !bytes.Equal(e.keys(), previous.keys())):
		case !bytes.Equal(e.keys(), previous.keys()):
			order.observe(previous.sortKey(), e.sortKey())
		case bytes.Equal(e.digest(), previous.digest()):
			identical++
		default:
			if different == 0 {
				example = fmt.Sprintf("%s and %s are different, but both have %s",
					place(previous.file(), previous.line()), place(e.file(), e.line()), k.describe(e))
			}
			different++
		}
		previous = append(previous[:0], entry...)
	})
	if different > 0 {
		found = append(found, warn.DuplicateKey.Newf("%s, and %s would be lost in all; %s --accept %s %s",
			example, plural.Count(different, "record"), k.adviceOnDuplicates(), warn.DuplicateKey.Name, k.ifAccepted()))
	}
	if identical > 0 {
		found = append(found, remark("the input repeats %s exactly; each is stored once", plural.Count(identical, "record")))
	}
	refusals := order.refusals()
	// If the table's own keys do not sort by value, the input has no order to spoil.
	if len(refusals) == 0 && (merged.mixed != nil || len(stored.refusals()) == 0) {
		refusals = merged.refusals()
	}
	return append(found, refusals...), err
}

func (k *KeyCheck) describe(e keyEntry) string {
	switch {
	case k.options.Model == setting.ModelBins:
		return fmt.Sprintf("the key %.60s", e.hashKey())
	case len(e.sortKey()) > 0 && k.options.Model == setting.ModelRecords:
		return fmt.Sprintf("the hash key %.60q with the sort key %.60q", e.hashKey(), e.sortKey())
	}
	return fmt.Sprintf("the key %.60q", e.hashKey())
}

// ifAccepted says what the import does with different rows that have one key.
func (k *KeyCheck) ifAccepted() string {
	switch {
	case k.options.Merge:
		return "merges them in their order"
	case k.options.NoOverwrite:
		return "keeps the first row"
	}
	return "keeps the last row"
}

func (k *KeyCheck) adviceOnDuplicates() string {
	switch {
	case k.options.ConstantKey != "" && !k.options.Spread:
		return "--sort_key_column with a unique column keeps all rows, and"
	case k.options.Model == setting.ModelBins:
		return "--key_column selects another key, and"
	case k.options.Model == setting.ModelOrdered:
		return "--key_column a,b or --generate_keys keeps all rows, and"
	case k.options.Spread:
		return "--hash_key_column a,b or --generate_keys keeps all rows, and"
	}
	return "--sort_key_column, --hash_key_column a,b or --generate_keys keeps all rows, and"
}
