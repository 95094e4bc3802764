package setting

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
)

// A TTLOrder instructs the manual compaction with the trigger time AtUnixSec to set a TTL on records that
// have none. The meta server records it when the compaction is requested. The zero value means no
// instruction.
type TTLOrder struct {
	Seconds   uint32
	AtUnixSec int64
}

// String formats the order as a value of the setting CompactOnceTTL.
func (o TTLOrder) String() string { return fmt.Sprintf("%d@%d", o.Seconds, o.AtUnixSec) }

func ttlOrder(text string) (o TTLOrder, err error) {
	seconds, at, _ := strings.Cut(text, "@")
	if o.Seconds, err = number[uint32](0, maxInt32)(seconds); err == nil {
		o.AtUnixSec, err = number[int64](0, maxUnixSec)(at)
	}
	return o, err
}

// OrdersTTL reports whether, at the given time, records without an expiry should be given the default TTL. A
// TTLOrder only applies while the default TTL and the compaction time are still the ones that it was created
// for.
func (v *Values) OrdersTTL(nowUnixSec int64) bool {
	c := &v.Compaction
	return v.DefaultTTL > 0 && v.Model == ModelRecords && !c.Disabled && c.MaxRunning > 0 && c.Once.AtUnixSec > 0 && c.Once.AtUnixSec <= nowUnixSec &&
		c.Once.TTL == TTLOrder{v.DefaultTTL, c.Once.AtUnixSec}
}

// RulesAt returns the rules that a sweep applies at the given time, or nil if there are none. These are
// v.Rules, followed by a rule that sets the default TTL if OrdersTTL is true.
func (v *Values) RulesAt(nowUnixSec int64) *Rules {
	if !v.OrdersTTL(nowUnixSec) {
		return v.Rules
	}
	order, own := v.Compaction.Once.TTL, v.Rules
	if own == nil {
		own = &Rules{}
	}
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, own.Digest, order) // writing to a hash cannot fail
	return &Rules{Digest: max(h.Sum64(), 1), Once: own.None(), ops: append(slices.Clip(own.ops), operation{
		update: func(_, now int64) int64 { return now + int64(order.Seconds) },
		rules:  []rule{func(_, _ []byte, expire, _ int64) bool { return expire == 0 }},
	})}
}
