package frame

import "encoding/binary"

// Arion's own clients may append a trailer to the body of a request. A Thrift body always ends with a zero
// byte, so the last byte of the frame shows whether a trailer is present:
//
//	body │ trailer │ its length u32 │ trailerMark
const (
	trailerMark = 0xA1
	trailerEnd  = 5
)

// FinishTrailer completes a version 0 request to which a trailer has been appended at offset at. It adds the
// trailer's length and mark, and updates the body length in the header.
func FinishTrailer(b []byte, at int) []byte {
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(b)-at)), trailerMark)
	binary.BigEndian.PutUint32(b[16:], uint32(len(b)-thft0Len))
	return b
}

// CutTrailer splits the body of a request into its arguments and its trailer. The trailer is empty if the
// request has none.
func (h *Header) CutTrailer(b []byte) (args, trailer []byte) {
	end := len(b) - trailerEnd
	if h.NameTag == 0 || end < 0 || b[len(b)-1] != trailerMark {
		return b, nil
	}
	at := end - int(min(binary.BigEndian.Uint32(b[end:]), uint32(end)))
	return b[:at], b[at:end]
}
