package aerospike

import (
	"encoding/binary"

	"github.com/arionkv/arion/idl/aerospike"
)

// parseRequest reads the one message of a frame, and forgives the mistakes that real clients make in it.
// It may change the body, which the message aliases.
func parseRequest(body []byte) (aerospike.Message, error) {
	m, rest, err := aerospike.ParseMessage(body)
	if err != nil && correctBatchLength(body) {
		m, rest, err = aerospike.ParseMessage(body)
	}
	// The Go client's GetHeader does not count the fields of its transaction: id and version.
	readsHeader := m.Info1&aerospike.Info1NoBins != 0 && m.OpCount == 0
	for uncounted := 0; err == nil && len(rest) > 0 && readsHeader && uncounted < 2; uncounted++ {
		m.FieldCount++
		m.Fields, m.Ops, rest, err = aerospike.ParseParts(body[aerospike.MessageHeaderLen:], m.FieldCount, 0)
	}
	if len(rest) > 0 {
		err = aerospike.ErrMessage
	}
	return m, err
}

// correctBatchLength repairs a batch with a filter in place, and says whether it has. The Go client counts
// the length of the rows from the end of the header, so that it includes the filter in front of them.
func correctBatchLength(body []byte) bool {
	if len(body) < aerospike.MessageHeaderLen || body[1]&aerospike.Info1Batch == 0 {
		return false
	}
	fields := body[aerospike.MessageHeaderLen:]
	_, _, rows, err := aerospike.ParseParts(fields, 1, 0)
	if err != nil || len(rows) < 4 || int(binary.BigEndian.Uint32(rows)) != len(fields)-4 {
		return false
	}
	binary.BigEndian.PutUint32(rows, uint32(len(rows)-4))
	return true
}
