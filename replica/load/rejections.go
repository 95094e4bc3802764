package load

// Kind distinguishes reads from writes.
type Kind uint8

// The kinds of requests.
const (
	Read Kind = iota
	Write
	Kinds // the number of kinds
)

// String returns the name used in metric labels.
func (k Kind) String() string { return [Kinds]string{"read", "write"}[k] }

// Kind returns whether the operation is a read or a write.
func (o Op) Kind() Kind {
	if o.Write() {
		return Write
	}
	return Read
}

// A Cause is the reason why a request was rejected as busy.
type Cause uint8

// The causes of rejection.
const (
	Other    Cause = iota // for example, lack of memory or a shard split
	Overload              // the table's queue delay was too high
	Deadline              // the caller's deadline passed while the request was queued
	Throttle              // the table's rate limits
	Quota                 // the user's rate limits
	Causes                // the number of causes
)

// String returns the name used in metric labels.
func (c Cause) String() string {
	return [Causes]string{"other", "overload", "deadline", "throttle", "quota"}[c]
}

// Rejections counts the requests that were rejected as busy.
type Rejections [Kinds][Causes]uint64

// Reject counts a request that was rejected as busy.
func (l *Load) Reject(o Op, c Cause) { l.rejected[o.Kind()][c].Add(1) }

func (r *Rejections) add(l *Load) {
	for k := range Kinds {
		for c := range Causes {
			r[k][c] += l.rejected[k][c].Load()
		}
	}
}

// shed returns the number of requests of kind k that were rejected because of overload. It excludes
// rejections by limits that an operator has set.
func (r *Rejections) shed(k Kind) uint64 { return r[k][Overload] + r[k][Deadline] }

// limited returns the number of requests that throttles and quotas have delayed or rejected.
func (l *Load) limited() uint64 {
	n := l.Delayed.Load()
	for k := range Kinds {
		n += l.rejected[k][Throttle].Load() + l.rejected[k][Quota].Load()
	}
	return n
}

// Throttled reports whether throttles and quotas delay or reject more than one request for every ten that are
// served. In that case, more CPUs would not increase throughput.
func (r Rates) Throttled() bool { return 10*r.Limited > r.Reads()+r.Writes() }
