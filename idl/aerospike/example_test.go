package aerospike_test

import (
	"fmt"

	"github.com/arionkv/arion/idl/aerospike"
)

// A put is built as a client would, and taken apart as a server does.
func Example() {
	const write, text = 2, 3 // the operation, and the type of key and value
	put := aerospike.Message{Info2: aerospike.Info2Write, OpCount: 1, Ops: aerospike.AppendOp(nil, write, text, "name", []byte("Ada"))}
	put.AddField(aerospike.FieldNamespace, []byte("test"))
	put.AddField(aerospike.FieldDigest, aerospike.Digest("demo", append([]byte{text}, "key"...)))
	sent := put.Frame()

	_, length, _ := aerospike.ParseFrame(sent)
	m, _, _ := aerospike.ParseMessage(sent[aerospike.FrameHeaderLen:][:length])
	fmt.Printf("%s, partition %d\n", m.Fields.Get(aerospike.FieldNamespace), aerospike.PartitionOf(m.Fields.Get(aerospike.FieldDigest)))
	// Output: test, partition 1083
}
