package listen

import (
	"io"
	"net"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/thrift/dialect"
)

// ambiguous reports whether FirstBytes bytes do not tell the protocol. Each header of Aerospike is also the length of a
// Thrift frame, such as one of exactly 128 KiB. The next byte decides: Thrift's would announce 2 GiB to Aerospike.
func ambiguous(first []byte) bool { return aerospike.Detect(first) }

// IsThrift reports whether the first bytes of a connection may be plain Thrift.
func IsThrift(first []byte) bool {
	if ambiguous(first) {
		return len(first) > FirstBytes && dialect.BeginsMessage(first[FirstBytes])
	}
	return dialect.BeginsConnection(first[0]) && !IsTLS(first)
}

// thriftRefusal returns advice as the answer to a Thrift client's first call, or nil for any other client.
func thriftRefusal(nc net.Conn, first []byte, advice string) []byte {
	if !IsThrift(first) || nc.SetDeadline(time.Now().Add(partingTime)) != nil {
		return nil
	}
	return dialect.Refusal(io.LimitReader(&Peeked{Conn: nc, First: first}, partingBytes), advice)
}

// isThriftJSON reports whether the first bytes are those of Thrift's JSON protocol, without a frame.
func isThriftJSON(first []byte) bool { return string(first) == `[1,"` }

// isZlib reports whether the first bytes are a header of RFC 1950, with the usual window and no dictionary. The second
// byte depends on the level of compression.
func isZlib(first []byte) bool {
	return first[0] == 0x78 && slices.Contains([]byte{0x01, 0x5e, 0x9c, 0xda}, first[1])
}
