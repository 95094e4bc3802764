package setting

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
)

// A TTLOrder is an instruction to set a TTL on all records that have no TTL. It applies to one manual
// compaction, which is identified by its trigger time, AtUnixSec. The meta server stores the instruction when
// that compaction is requested. The zero value means no instruction.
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

// OrdersTTL reports whether records without an expiry should be given the table's default TTL at the given time.
// This requires a TTLOrder that matches the table's current default TTL and manual compaction time. Changing
// either setting therefore cancels the TTLOrder.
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
