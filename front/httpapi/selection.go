package httpapi

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// selection returns the range that the filter parameters describe: records of one hash key, or of
// the whole table if no hash key is given.
func (p params) selection() (*kv.Range, error) {
	q := &kv.Range{Span: kv.Span{Upper: key.StoredEnd}}
	var err error
	if q.HashKeys, err = p.filter("hash_key"); err != nil {
		return nil, err
	}
	if q.SortKeys, err = p.filter("sort_key"); err != nil {
		return nil, err
	}
	if q.Reverse, err = p.flag("reverse"); err != nil {
		return nil, err
	}
	hashKey, from, below := []byte(p["hash_key"]), []byte(p["sort_key_from"]), []byte(p["sort_key_below"])
	switch {
	case q.Reverse && len(hashKey) == 0:
		return nil, errInvalid.because("reverse needs a hash key that is not empty, since only its records are in order")
	case !p.has("hash_key"):
		if p.has("sort_key_from") || p.has("sort_key_below") {
			return nil, errInvalid.because("sort_key_from and sort_key_below need a hash_key")
		}
		return q, nil
	case q.HashKeys.Match != kv.MatchAll:
		return nil, errInvalid.because("give a hash_key or a filter on hash keys, not both")
	case p.has("sort_key_below") && len(below) == 0:
		return nil, errInvalid.because("sort_key_below is empty, and no key is below that; leave it out to read to the end")
	case len(hashKey) == 0: // such records are spread over the table by their sort keys
		q.Unhashed = &kv.SortKeys{From: from}
		if len(below) > 0 {
			q.Unhashed.To = below
		}
		return q, nil
	}
	if err := checkHashKey(hashKey); err != nil {
		return nil, err
	}
	q.HashKey, q.Span = hashKey, kv.SpanOf(hashKey, []byte(p["sort_key_prefix"]))
	bounds := kv.Span{Lower: key.AppendStored(nil, hashKey, from), Upper: q.Upper}
	if len(below) > 0 {
		bounds.Upper = key.AppendStored(nil, hashKey, below)
	}
	q.Span = q.And(bounds)
	return q, nil
}

var matchOfSuffix = map[string]kv.Match{"_prefix": kv.MatchPrefix, "_suffix": kv.MatchSuffix, "_contains": kv.MatchAnywhere}

// filter returns the filter on "hash_key" or on "sort_key".
func (p params) filter(on string) (f kv.Filter, err error) {
	for suffix, match := range matchOfSuffix {
		if !p.has(on + suffix) {
			continue
		}
		if f.Match != kv.MatchAll {
			return f, errInvalid.because("give only one of %s_prefix, %[1]s_suffix and %[1]s_contains", on)
		}
		f = kv.Filter{Match: match, Pattern: []byte(p[on+suffix])}
	}
	return f, nil
}

// A cursor is the stored key at which a listing goes on, after a checksum of that key and of the
// listing. The server keeps nothing for it, so it is valid on every server and across splits. With
// another listing it would skip records in silence, which the checksum prevents.

func (r *request) cursorFor(next []byte, reverse bool) string {
	return base64.RawURLEncoding.EncodeToString(append(binary.BigEndian.AppendUint32(nil, r.checksum(next, reverse)), next...))
}

// resume narrows q by the request's cursor, if it has one. An empty one stands for the beginning.
func (r *request) resume(q *kv.Range) error {
	if r.params["cursor"] == "" {
		return nil
	}
	b, err := base64.RawURLEncoding.DecodeString(r.params["cursor"])
	if err != nil || len(b) < crc32.Size || binary.BigEndian.Uint32(b) != r.checksum(b[crc32.Size:], q.Reverse) {
		return errInvalid.because("the cursor is damaged, or comes from a request with another table, filter or direction")
	}
	q.ContinueAt(b[crc32.Size:])
	return nil
}

func (r *request) checksum(next []byte, reverse bool) uint32 {
	listing := fmt.Appendf(nil, "%q %q %t", r.table, next, reverse)
	for _, name := range filterParams {
		if r.params.has(name) {
			listing = fmt.Appendf(listing, " %s=%q", name, r.params[name])
		}
	}
	return crc32.ChecksumIEEE(listing)
}
