package httpapi

import (
	"cmp"
	"math"
	"net/http"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gateway"
)

// warningHeader is a response header that warns about a parameter which is accepted only for backward
// compatibility.
const warningHeader = "Arion-Warning"

// selection describes the set of records that a request reads or changes.
type selection struct{ gateway.Selection }

// selection parses the parameters of a request that covers multiple records. Parameters that the endpoint
// does not support have already been rejected.
func (r *request) selection() (*selection, error) {
	p := r.params
	if p.isEmpty("sort_key_below") {
		const problem = "sort_key_below is empty; omit it to read to the end"
		if r.http.Method != http.MethodGet && r.http.Method != http.MethodHead {
			return nil, errInvalid.because(problem)
		}
		r.w.Header().Set(warningHeader, problem)
	}
	s := new(selection)
	s.Index, s.Cursor = p["index"], p["cursor"]
	var err error
	s.Where, s.Args, err = p.expression("where", "args").split()
	return s, cmp.Or(err, s.parseKeys(p), s.parseFlags(p), s.parseNumbers(p), s.parseLists(p))
}

func (s *selection) parseKeys(p params) (err error) {
	if s.HashKeys, err = p.filter("hash_key"); err != nil {
		return err
	}
	if s.SortKeys, err = p.filter("sort_key"); err != nil {
		return err
	}
	if s.SortKeys.Match == kv.MatchPrefix { // as a range bound, the prefix can match an index that has the same prefix
		s.SortKeyPrefix, s.SortKeys = s.SortKeys.Pattern, kv.Filter{}
	}
	s.SortKeyFrom, s.SortKeyBelow = []byte(p["sort_key_from"]), []byte(p["sort_key_below"])
	switch {
	case !p.has("hash_key"):
	case s.HashKeys.Match != kv.MatchAll:
		return errInvalid.because("specify a hash_key or a filter on hash keys, not both")
	case p.isEmpty("hash_key"):
		s.EmptyHashKey = true
	default:
		s.HashKey = []byte(p["hash_key"])
	}
	return checkHashKey(s.HashKey)
}

func (s *selection) parseFlags(p params) error {
	var scanErr, reverseErr, keysOnlyErr, firstErr error
	s.Scan, scanErr = p.flag("scan")
	s.Reverse, reverseErr = p.flag("reverse")
	s.NoValue, keysOnlyErr = p.flag("keys_only")
	s.FirstPerHashKey, firstErr = p.flag("first_per_hash_key")
	s.Scan = s.Scan || p.isEmpty("hash_key") // records with an empty hash key are spread over the whole table
	return cmp.Or(scanErr, reverseErr, keysOnlyErr, firstErr)
}

func (s *selection) parseNumbers(p params) error {
	if p.has("part") != p.has("parts") {
		return errInvalid.because(`"part" and "parts" must be specified together`)
	}
	limit, limitErr := p.integer("limit", 0, 1, math.MaxInt32)
	maxBytes, maxBytesErr := p.integer("max_bytes", 0, 1, gateway.MaxPageBytes)
	parts, partsErr := p.integer("parts", 1, 1, key.SlotCount)
	part, partErr := p.integer("part", 0, 0, parts-1)
	s.Limit, s.MaxBytes = int(limit), int(maxBytes)
	s.Part, s.Parts = int(part), int(parts)
	return cmp.Or(limitErr, maxBytesErr, partsErr, partErr)
}

func (s *selection) parseLists(p params) error {
	var fieldsErr, orderErr, groupErr, aggregatesErr, havingErr error
	s.Fields, fieldsErr = p.list("fields")
	s.OrderBy, orderErr = p.list("order_by")
	s.GroupBy, groupErr = p.list("group_by")
	s.Aggregates, aggregatesErr = p.list("aggregates")
	s.Having, s.HavingArgs, havingErr = p.expression("having", "having_args").split()
	return cmp.Or(fieldsErr, orderErr, groupErr, aggregatesErr, havingErr)
}

var matchSuffixes = [...]string{kv.MatchPrefix: "_prefix", kv.MatchSuffix: "_suffix", kv.MatchAnywhere: "_contains"}

// filter parses the prefix, suffix or substring filter for a key. The argument selects the key, and is either
// "hash_key" or "sort_key".
func (p params) filter(on string) (f kv.Filter, err error) {
	for match, suffix := range matchSuffixes {
		if suffix == "" || !p.has(on+suffix) {
			continue
		}
		if f.Match != kv.MatchAll {
			return f, errInvalid.because("specify only one of %s_prefix, %[1]s_suffix and %[1]s_contains", on)
		}
		f = kv.Filter{Match: kv.Match(match), Pattern: []byte(p[on+suffix])}
	}
	return f, nil
}

// maxListBytes is the maximum length of a list parameter. It is checked before the list is split, because the
// split list can use many times as much memory.
const maxListBytes = 64 << 10

func errLongList(name string) error {
	return errTooLarge.because("%s is longer than %d KiB", name, maxListBytes>>10)
}

// list splits a comma-separated parameter into its items. Commas inside quotes or brackets are not
// separators.
func (p params) list(name string) ([]string, error) {
	if !p.has(name) {
		return nil, nil
	}
	if len(p[name]) > maxListBytes {
		return nil, errLongList(name)
	}
	items := expr.SplitList(p[name])
	if len(items) == 0 || slices.Contains(items, "") {
		return nil, errInvalid.because("%s is empty, or has an empty item", name)
	}
	return items, nil
}
