package reads

import "github.com/arionkv/arion/kv/setting"

// Limits holds the size limits for a single read. They are visible in the protocol: a reply indicates that a
// limit was reached, and the client continues from that point.
type Limits struct {
	// Rows is the maximum number of records that a multi_get returns.
	Rows int
	// Examined is the maximum number of records that a multi_get examines in range mode, including filtered and
	// expired records.
	Examined int
	// Bytes is the reply size at which multi_get and batch_get stop. The record that exceeds the limit is still
	// returned, so that every call makes progress.
	Bytes int
	// ScanRows is the maximum size of a scan batch, and the maximum number of records that get_scanner
	// examines.
	ScanRows int
	// ScanBytes is the size at which a scan batch ends early, so that large records do not produce unexpectedly
	// large replies.
	ScanBytes int
}

// DefaultLimits returns the same limits as Pegasus, plus ScanBytes, which is specific to Arion.
func DefaultLimits() Limits {
	return Limits{
		Rows: setting.DefaultMultiGetRows, Examined: setting.DefaultMultiGetRows, Bytes: setting.MultiGetBytes,
		ScanRows: 1000, ScanBytes: 4 << 20,
	}
}

// ForLongScan returns the limits for Arion's own scan call. Its batches may have more rows than Pegasus
// allows, so that scanning small records takes fewer round trips. Such batches have a lower byte limit.
func (l Limits) ForLongScan(batch int32) Limits {
	const moreRows, fewerBytes = 8, 8
	if int(batch) > l.ScanRows {
		l.ScanRows, l.ScanBytes = l.ScanRows*moreRows, l.ScanBytes/fewerBytes
	}
	return l
}

// lower returns the smaller of limit and requested. A requested value of 0 or less is ignored.
func lower(limit int, requested int32) int {
	if requested > 0 {
		return min(limit, int(requested))
	}
	return limit
}

// ForTable returns l with the multi_get row limits taken from a table's settings.
func (l Limits) ForTable(s *setting.Values) Limits {
	l.Rows, l.Examined = s.MultiGetRows, s.MultiGetRows
	return l
}
