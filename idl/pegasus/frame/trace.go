package frame

// TraceParent names the client's span that a request belongs to: the 16 bytes of a W3C trace id, then the 8 of a span id.
// Only sampled requests carry one.
type TraceParent [24]byte

// traceField is its id in request_meta, far from those of Pegasus, whose servers skip it.
const traceField = 100

// TraceParent returns h.Trace as a plain array, for interfaces that do not import this package. It
// is nil if the request is not traced.
func (h *Header) TraceParent() *[24]byte { return (*[24]byte)(h.Trace) }

// AppendTraced appends b, a request of version 0, as one of version 1 that names its span.
func AppendTraced(dst, b []byte, r Route, parent *TraceParent) []byte {
	return appendVersion1(dst, b, r, Header{Trace: parent})
}
