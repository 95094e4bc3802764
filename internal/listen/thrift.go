package listen

import (
	"io"
	"net"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/thrift/dialect"
)

// ambiguous reports whether the first FirstBytes bytes of a connection could be either Aerospike or Thrift. The
// start of every Aerospike header is also a valid Thrift frame length, for example exactly 128 KiB. The next
// byte resolves the ambiguity: if a Thrift frame were read as an Aerospike header, that byte would give a
// message size of at least 2 GiB.
func ambiguous(first []byte) bool { return aerospike.Detect(first) }

// IsThrift reports whether the first bytes of a connection may be plain Thrift.
func IsThrift(first []byte) bool {
	if ambiguous(first) {
		return len(first) > FirstBytes && dialect.BeginsMessage(first[FirstBytes])
	}
	return dialect.BeginsConnection(first[0]) && !IsTLS(first)
}

// thriftRefusal builds a reply that rejects a Thrift client's first call, with the given advice as the error
// message. It returns nil if the client does not use Thrift.
func thriftRefusal(nc net.Conn, first []byte, advice string) []byte {
	if !IsThrift(first) || nc.SetDeadline(time.Now().Add(drainTimeout)) != nil {
		return nil
	}
	return dialect.Refusal(io.LimitReader(&Peeked{Conn: nc, First: first}, drainBytes), advice)
}

// isThriftJSON reports whether the first bytes match Thrift's unframed JSON protocol.
func isThriftJSON(first []byte) bool { return string(first) == `[1,"` }

// isZlib reports whether the first bytes are a zlib header (RFC 1950) with the default window size and no
// dictionary. The second byte depends on the compression level.
func isZlib(first []byte) bool {
	return first[0] == 0x78 && slices.Contains([]byte{0x01, 0x5e, 0x9c, 0xda}, first[1])
}
