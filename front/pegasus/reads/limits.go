package reads

import "github.com/arionkv/arion/kv/setting"

// Limits bound one read. They are part of the protocol's behaviour: clients learn
// from the reply that a limit was hit and go on from there.
type Limits struct {
	// Rows is the most records a multi_get returns.
	Rows int
	// Examined is the most records a multi_get looks at in range mode, filtered
	// and expired ones included.
	Examined int
	// Bytes is where multi_get and batch_get stop. The record that crosses the
	// line is still returned, so that every call makes progress.
	Bytes int
	// ScanRows is the largest scan batch and what get_scanner examines at most.
	ScanRows int
	// ScanBytes ends a scan batch early, so that wide records do not make
	// replies of a size that no client expects.
	ScanBytes int
}

// DefaultLimits are those of Pegasus; ScanBytes is our own.
func DefaultLimits() Limits {
	return Limits{
		Rows: setting.DefaultMultiGetRows, Examined: setting.DefaultMultiGetRows, Bytes: setting.MultiGetBytes,
		ScanRows: 1000, ScanBytes: 4 << 20,
	}
}

// ForLongScan returns the limits of Arion's own scan. Its batches may have more rows than Pegasus allows, so that
// small records need fewer round trips. Such batches get fewer bytes.
func (l Limits) ForLongScan(batch int32) Limits {
	const moreRows, fewerBytes = 8, 8
	if int(batch) > l.ScanRows {
		l.ScanRows, l.ScanBytes = l.ScanRows*moreRows, l.ScanBytes/fewerBytes
	}
	return l
}

// lower is a limit that a request may lower.
func lower(limit int, requested int32) int {
	if requested > 0 {
		return min(limit, int(requested))
	}
	return limit
}

// ForTable returns the limits as the settings of a table have raised them.
func (l Limits) ForTable(s *setting.Values) Limits {
	l.Rows, l.Examined = s.MultiGetRows, s.MultiGetRows
	return l
}
