package transfer

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/redis/rdb"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/warn"
)

var (
	errEmptyField = errors.New("it has a field with an empty name, which Arion cannot store")
	errLongKey    = errors.New("its name is too long")
	errEmptyHash  = errors.New("it is a hash with an empty name, which Arion cannot store")
)

// longestKey is the maximum length of a hash key, in bytes.
const longestKey = 1<<16 - 2

// RedisRecord returns the record for a Redis string (if field is nil) or for one field of a Redis hash.
func RedisRecord(key, field, value []byte, e HashExpiry) (Record, error) {
	r := Record{HashKey: key, SortKey: field, Value: value, Expires: e.Earlier()}
	r.Permanent = r.Expires.IsZero()
	if field != nil && !e.Key.IsZero() {
		r.Hash = &e
	}
	switch {
	case field != nil && len(field) == 0:
		return r, errEmptyField
	case field != nil && len(key) == 0:
		return r, errEmptyHash
	case len(key) > longestKey:
		return r, errLongKey
	case len(value) > maxCell:
		return r, errCellSize
	}
	return r, nil
}

// KeyTally counts keys by kind, such as their Redis type, and keeps the first few keys of each kind as
// examples.
type KeyTally struct {
	Counts map[string]int64
	names  map[string][]string
}

// The maximum number of kinds in a KeyTally, and of examples per kind. Further kinds are counted as "other".
const (
	talliedKinds = 20
	talliedNames = 3
)

// Add counts a key.
func (t *KeyTally) Add(kind string, key []byte) {
	if t.Counts == nil {
		t.Counts, t.names = map[string]int64{}, map[string][]string{}
	}
	if t.Counts[kind] == 0 && len(t.Counts) >= talliedKinds {
		kind = "other"
	}
	if t.Counts[kind]++; t.Counts[kind] <= talliedNames {
		t.names[kind] = append(t.names[kind], fmt.Sprintf("%.60q", key))
	}
}

// Total returns the number of keys of all kinds.
func (t *KeyTally) Total() (n int64) {
	for _, count := range t.Counts {
		n += count
	}
	return n
}

// String lists the kinds, as in: list: 5 ("a", "b", "c", …); set: 1 ("d").
func (t *KeyTally) String() string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(t.Counts)) {
		names := strings.Join(t.names[kind], ", ")
		if t.Counts[kind] > talliedNames {
			names += ", …"
		}
		parts = append(parts, fmt.Sprintf("%s: %d (%s)", kind, t.Counts[kind], names))
	}
	return strings.Join(parts, "; ")
}

// rdbReader converts the strings and hashes in one database of a Redis snapshot to records. Keys of other
// types are rejected, so that they are listed in the rejects file.
type rdbReader struct {
	in *rdb.Reader
	// database is the number of the database to import. If the user did not choose it, the first key of each
	// other database is reported as a reject.
	database int
	chosen   bool
	key      rdb.Key
	inKey    bool // the current key has more fields to read
	begun    bool // some of the current key's records have been returned
	ahead    []Record
	number   int64

	otherTypes, otherDatabases KeyTally
	trailing                   bool
}

// IsRDB reports whether r reads a Redis snapshot.
func IsRDB(r Reader) bool {
	_, ok := r.(*rdbReader)
	return ok
}

func newRDBReader(in io.Reader, o *Options) (Reader, error) {
	if err := o.refuseMapping("an RDB file"); err != nil {
		return nil, err
	}
	decoder, err := rdb.NewReader(in)
	if err != nil {
		return nil, err
	}
	r := &rdbReader{in: decoder, chosen: o.Database != nil}
	if r.chosen {
		r.database = *o.Database
	}
	return r, o.refuseCellFlags("an RDB file")
}

func (r *rdbReader) Next() (record Record, err error) {
	for len(r.ahead) == 0 && err == nil {
		if r.inKey {
			err = r.readAhead()
		} else {
			r.begun, err = false, r.nextKey()
		}
	}
	if err != nil {
		r.ahead = nil
		return record, err
	}
	record, r.ahead = r.ahead[0], r.ahead[1:]
	record.BeginsKey, record.KeyGoesOn, r.begun = !r.begun, len(r.ahead) > 0, true
	return record, nil
}

// maxAhead is the number of bytes of a hash that are validated before any of it is imported. Each field
// counts as its size plus rdb.FieldCost.
const maxAhead = 8 << 20

// readAhead reads the next fields of the current key. If Arion cannot store a field, the whole key is
// rejected, unless earlier fields have already been returned. In that case only that field is rejected.
func (r *rdbReader) readAhead() error {
	for size := 0; size < maxAhead; {
		f, err := r.in.Field()
		var record Record
		switch {
		case errors.Is(err, io.EOF):
			r.inKey = false
			return nil
		case errors.Is(err, rdb.ErrTooLarge):
			err = errCellSize
		case err != nil:
			return fmt.Errorf("key %d: %w", r.number, err)
		default:
			record, err = RedisRecord(r.key.Name, f.Name, f.Value,
				HashExpiry{Key: fromUnixMS(r.key.ExpiryMS), Field: fromUnixMS(f.ExpiryMS)})
		}
		switch {
		case err != nil && r.begun:
			return r.reject(fmt.Errorf("%w; its other fields are imported", err))
		case err != nil:
			r.inKey = false
			return r.reject(err)
		}
		if r.ahead, size = append(r.ahead, record), size+rdb.FieldCost+len(f.Name)+len(f.Value); r.begun {
			break
		}
	}
	return nil
}

func fromUnixMS(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// nextKey reads the next key, and sets inKey if the key should be imported.
func (r *rdbReader) nextKey() (err error) {
	r.key, err = r.in.Next()
	if errors.Is(err, io.EOF) {
		if r.in.Trailing() && !r.trailing {
			r.trailing = true
			return &Malformed{Line: r.number + 1, Cause: errors.New("commands follow the snapshot, as in an append-only file, and are not imported; SAVE writes a complete one")}
		}
		return err
	}
	switch r.number++; {
	case errors.Is(err, rdb.ErrTooLarge):
		return r.reject(errLongKey)
	case err != nil && r.number == 1: // the fault may precede the first key
		return err
	case err != nil:
		return fmt.Errorf("key %d: %w", r.number, err)
	case r.key.Database != r.database:
		kind := fmt.Sprint("database ", r.key.Database)
		if r.otherDatabases.Add(kind, r.key.Name); !r.chosen && r.otherDatabases.Counts[kind] == 1 {
			return r.reject(fmt.Errorf("it and all other keys of %s are left; --source_database chooses the one to import", kind))
		}
	case r.key.Type != rdb.String && r.key.Type != rdb.Hash:
		r.otherTypes.Add(string(r.key.Type), r.key.Name)
		return r.reject(fmt.Errorf("it has the type %s, and Arion has only strings and hashes", r.key.Type))
	default:
		r.inKey = true
	}
	return nil
}

func (r *rdbReader) reject(cause error) error {
	return malformed(r.number, r.key.Name, fmt.Errorf("the key %.60q: %w", r.key.Name, cause))
}

func (r *rdbReader) Line() int64 { return r.number }

func (r *rdbReader) Warnings() (all []warn.Warning) {
	if n := r.otherTypes.Total(); n > 0 {
		all = append(all, warn.KeysNotCopied.Newf("skipped %s of other types: %s", plural.Count(n, "key"), &r.otherTypes))
	}
	if n := r.otherDatabases.Total(); n > 0 {
		all = append(all, warn.KeysNotCopied.Newf("skipped %s in other databases: %s",
			plural.Count(n, "key"), &r.otherDatabases))
	}
	return all
}
