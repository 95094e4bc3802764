package gate

import (
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
)

// keyRoom is the allowance for keys and protocol overhead on top of the values of a request.
const keyRoom = 128 << 10

// maxRequestBytes bounds a write as it was sent, before it is decoded.
//
// The arguments of an operation on bins may be far larger than what it stores, as when values are
// added to a sketch or removed from a list. Apply limits the record that results, so such a request
// may be as large as any, unless the table was given a lower limit than that of a record.
func maxRequestBytes(s *setting.Values) int {
	if s.Model == setting.ModelBins && s.MaxValueSize >= bins.MaxBytes {
		return setting.LargestValue + keyRoom
	}
	return s.MaxValueSize + keyRoom
}
