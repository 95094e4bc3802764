package setting

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
)

// TTLOrder says that the manual compaction of a time gives a TTL to the records that have none. The meta
// server notes it when the compaction is asked for. The zero TTLOrder is none.
type TTLOrder struct {
	Seconds   uint32
	AtUnixSec int64
}

// String returns the value of the setting CompactOnceTTL.
func (o TTLOrder) String() string { return fmt.Sprintf("%d@%d", o.Seconds, o.AtUnixSec) }

func ttlOrder(text string) (o TTLOrder, err error) {
	seconds, at, _ := strings.Cut(text, "@")
	if o.Seconds, err = number[uint32](0, maxInt32)(seconds); err == nil {
		o.AtUnixSec, err = number[int64](0, maxUnixSec)(at)
	}
	return o, err
}

// OrdersTTL reports whether records without expiry are to be given the default TTL at this time. An order
// counts only while the default and the compaction are those that it was made for.
func (v *Values) OrdersTTL(nowUnixSec int64) bool {
	c := &v.Compaction
	return v.DefaultTTL > 0 && v.Model == ModelRecords && !c.Disabled && c.MaxRunning > 0 && c.Once.AtUnixSec > 0 && c.Once.AtUnixSec <= nowUnixSec &&
		c.Once.TTL == TTLOrder{v.DefaultTTL, c.Once.AtUnixSec}
}

// RulesAt returns the rules that a sweep goes by at this time, or nil: Rules, and behind them the one that
// gives the default TTL if OrdersTTL.
func (v *Values) RulesAt(nowUnixSec int64) *Rules {
	if !v.OrdersTTL(nowUnixSec) {
		return v.Rules
	}
	order, own := v.Compaction.Once.TTL, v.Rules
	if own == nil {
		own = &Rules{}
	}
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, own.Digest, order) // a hash takes all bytes
	return &Rules{Digest: max(h.Sum64(), 1), Once: own.None(), ops: append(slices.Clip(own.ops), operation{
		update: func(_, now int64) int64 { return now + int64(order.Seconds) },
		rules:  []rule{func(_, _ []byte, expire, _ int64) bool { return expire == 0 }},
	})}
}
