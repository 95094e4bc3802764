package setting

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"slices"

	"github.com/arionkv/arion/kv/key"
)

// Rules are the operations of user_specified_compaction in order; the first whose
// rules all match decides about a record. See docs/design/0040.
//
// Despite the name of the setting, the engine's compactions do not run them: each replica would do
// so at another time. The leader judges the records and proposes its decisions as a sweep.
type Rules struct {
	ops []operation
	// Digest names the text that the rules came from; 0 for no rules.
	Digest uint64
	// Once says that one pass is enough, since no record comes to match later.
	Once bool
}

// None reports that there is nothing to do.
func (r *Rules) None() bool { return r == nil || len(r.ops) == 0 }

// operation deletes a record or changes its expiry, if all of its rules match.
type operation struct {
	update update // nil deletes
	rules  []rule
}

// update computes a record's new expiry from its present one and the time, all in seconds since
// 2016. The result may exceed 32 bits; 0 leaves the record alone.
type update func(expire, now int64) int64

// rule is one condition on a record. Times are as for update.
type rule func(hashKey, sortKey []byte, expire, now int64) bool

// matchers are the values of match_type.
var matchers = map[string]func(key, pattern []byte) bool{
	"SMT_MATCH_ANYWHERE": bytes.Contains,
	"SMT_MATCH_PREFIX":   bytes.HasPrefix,
	"SMT_MATCH_POSTFIX":  bytes.HasSuffix,
}

// rulesName is the name of the setting.
const rulesName = "user_specified_compaction"

// The words of the env.
const (
	opDelete    = "COT_DELETE"
	opUpdateTTL = "COT_UPDATE_TTL"

	fromNow     = "UTOT_FROM_NOW"
	fromCurrent = "UTOT_FROM_CURRENT"
	timestamp   = "UTOT_TIMESTAMP"

	onHashKey = "FRT_HASHKEY_PATTERN"
	onSortKey = "FRT_SORTKEY_PATTERN"
	onTTL     = "FRT_TTL_RANGE"
)

// Limits on the size of the setting, which bound the work per record.
const (
	maxOps     = 64
	maxRules   = 16
	maxPattern = 4 << 10
)

// rulesJSON is the outer document of the setting. Each Params is a string that contains another
// JSON document, whose form depends on Type.
type rulesJSON struct {
	Ops []struct {
		Type   string `json:"type"`
		Params string `json:"params"`
		Rules  []struct {
			Type   string `json:"type"`
			Params string `json:"params"`
		} `json:"rules"`
	} `json:"ops"`
}

// compactionRules parses the setting user_specified_compaction; "" means no rules. An operation
// without conditions, which would match every record, is rejected.
func compactionRules(text string) (*Rules, error) {
	if text == "" {
		return &Rules{}, nil
	}
	var doc rulesJSON
	if err := json.Unmarshal([]byte(text), &doc); err != nil {
		return nil, fmt.Errorf("invalid JSON for compaction rules: %w", err)
	}
	if len(doc.Ops) == 0 || len(doc.Ops) > maxOps {
		return nil, fmt.Errorf("want 1 to %d ops, not %d", maxOps, len(doc.Ops))
	}
	h := fnv.New64a()
	h.Write([]byte(text))
	r := &Rules{Digest: max(h.Sum64(), 1)}
	for i, o := range doc.Ops {
		op := operation{}
		var err error
		if op.update, err = parseUpdate(o.Type, o.Params); err != nil {
			return nil, fmt.Errorf("op %d: %w", i, err)
		}
		if len(o.Rules) == 0 || len(o.Rules) > maxRules {
			return nil, fmt.Errorf("op %d: want 1 to %d rules, not %d", i, maxRules, len(o.Rules))
		}
		for _, x := range o.Rules {
			rule, err := parseRule(x.Type, x.Params)
			if err != nil {
				return nil, fmt.Errorf("op %d: %w", i, err)
			}
			op.rules = append(op.rules, rule)
		}
		r.ops = append(r.ops, op)
	}
	return r, nil
}

// CheckNew is Check for a value that is being set. It also refuses an update of the TTL that has no value,
// which stored rules take for 0, so that every matching record would expire, and a duplication to a socket.
func CheckNew(name, value string) error {
	if err := Check(name, value); err != nil {
		return err
	}
	switch name {
	case DuplicateTo:
		all, _ := ParseDuplications(value) // Check has parsed it
		return refuseSockets(all)
	case rulesName:
		return checkNewRules(name, value)
	}
	return nil
}

func checkNewRules(name, value string) error {
	var doc rulesJSON
	_ = json.Unmarshal([]byte(value), &doc) // Check has decoded it, or it is empty
	for i, o := range doc.Ops {
		var p struct {
			Value *int64 `json:"value"`
		}
		if o.Type == opUpdateTTL && (json.Unmarshal([]byte(o.Params), &p) != nil || p.Value == nil) {
			return fmt.Errorf("env %q: op %d: the params of %s need a value", name, i, opUpdateTTL)
		}
	}
	return nil
}

// parseUpdate parses the action of an operation. It returns nil without an error for a deletion.
func parseUpdate(kind, params string) (update, error) {
	switch kind {
	case opDelete:
		return nil, nil
	case opUpdateTTL:
	default:
		return nil, fmt.Errorf("type %q is neither %s nor %s", kind, opDelete, opUpdateTTL)
	}
	var p struct {
		Type  string `json:"type"`
		Value int64  `json:"value"`
	}
	if err := json.Unmarshal([]byte(params), &p); err != nil {
		return nil, fmt.Errorf("params of %s: %w", kind, err)
	}
	if p.Value < 0 || p.Value > math.MaxUint32 || p.Type == timestamp && p.Value <= key.EpochUnix {
		return nil, fmt.Errorf("value %d of %s is out of range", p.Value, p.Type)
	}
	switch p.Type {
	case fromNow:
		return func(_, now int64) int64 { return max(now+p.Value, 1) }, nil
	case timestamp:
		return func(_, _ int64) int64 { return p.Value - key.EpochUnix }, nil
	case fromCurrent:
		return func(expire, _ int64) int64 {
			if expire == 0 { // nothing can be added to a TTL that the record does not have
				return 0
			}
			return expire + p.Value
		}, nil
	}
	return nil, fmt.Errorf("update type %q is unknown", p.Type)
}

func parseRule(kind, params string) (rule, error) {
	var p struct {
		Pattern string `json:"pattern"`
		Match   string `json:"match_type"`
		Start   *int64 `json:"start_ttl"`
		Stop    *int64 `json:"stop_ttl"`
	}
	if err := json.Unmarshal([]byte(params), &p); err != nil {
		return nil, fmt.Errorf("params of %s: %w", kind, err)
	}
	switch kind {
	case onHashKey, onSortKey:
		return patternRule(kind, p.Match, []byte(p.Pattern))
	case onTTL:
		if p.Start == nil || p.Stop == nil || *p.Start < 0 || *p.Stop < *p.Start || *p.Stop > math.MaxUint32 {
			return nil, errors.New("want start_ttl and stop_ttl, 0 <= start_ttl <= stop_ttl")
		}
		return func(_, _ []byte, expire, now int64) bool {
			if expire == 0 { // a record that never expires matches only the range 0 to 0
				return *p.Stop == 0
			}
			return *p.Start <= expire-now && expire-now <= *p.Stop
		}, nil
	}
	return nil, fmt.Errorf("rule type %q is unknown", kind)
}

func patternRule(on, match string, pattern []byte) (rule, error) {
	matches := matchers[match]
	switch {
	case matches == nil:
		return nil, fmt.Errorf("match_type %q is unknown", match)
	case len(pattern) == 0 || len(pattern) > maxPattern:
		return nil, fmt.Errorf("want a pattern of 1 to %d bytes", maxPattern)
	case on == onHashKey:
		return func(hashKey, _ []byte, _, _ int64) bool { return matches(hashKey, pattern) }, nil
	}
	return func(_, sortKey []byte, _, _ int64) bool { return matches(sortKey, pattern) }, nil
}

// Judge decides about a live record at nowSec (seconds since 2016). change is
// false if it stays as it is; otherwise expire is its new expiry, 0 to delete it.
func (r *Rules) Judge(hashKey, sortKey []byte, expireSec, nowSec uint32) (expire uint32, change bool) {
	fails := func(holds rule) bool { return !holds(hashKey, sortKey, int64(expireSec), int64(nowSec)) }
	for _, op := range r.ops {
		if slices.ContainsFunc(op.rules, fails) {
			continue
		}
		if op.update == nil {
			return 0, true
		}
		expire = uint32(min(op.update(int64(expireSec), int64(nowSec)), math.MaxUint32))
		return expire, expire != 0 && expire != expireSec
	}
	return 0, false
}
