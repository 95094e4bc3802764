package gate

import (
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
)

// keyRoom is the space allowed for keys and protocol overhead in addition to a request's values.
const keyRoom = 128 << 10

// maxRequestBytes returns the maximum size of a write request before it is decoded.
//
// In the bins model, an operation's arguments can be much larger than what the operation stores, for example
// when values are added to a sketch or removed from a list. The size of the resulting record is checked later,
// when the write is applied. Such requests therefore get the highest possible limit, unless the table's
// MaxValueSize is below the maximum record size.
func maxRequestBytes(s *setting.Values) int {
	if s.Model == setting.ModelBins && s.MaxValueSize >= bins.MaxBytes {
		return setting.LargestValue + keyRoom
	}
	return s.MaxValueSize + keyRoom
}
