package gate

import (
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
)

// keyRoom is the space allowed for keys and protocol overhead in addition to a request's values.
const keyRoom = 128 << 10

// maxRequestBytes returns the maximum size of a write request before it is decoded.
//
// The arguments of an operation on bins can be much larger than what it stores, for example when values are
// added to a sketch or removed from a list. Apply limits the size of the resulting record, so such requests
// get the highest limit, unless the table's own limit is below the maximum record size.
func maxRequestBytes(s *setting.Values) int {
	if s.Model == setting.ModelBins && s.MaxValueSize >= bins.MaxBytes {
		return setting.LargestValue + keyRoom
	}
	return s.MaxValueSize + keyRoom
}
