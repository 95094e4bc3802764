package frame_test

import (
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
)

// A call makes its way from a client to a server and back.
func Example() {
	sent := frame.AppendRequest(nil, &frame.Header{Name: frame.RPCGet, AppID: 2, Seq: 7}, base.BlobOf([]byte("key")))

	var key base.Blob
	header, args, _ := frame.ParseRequest(sent)
	_ = frame.Decode(args, &key)
	fmt.Println("table", header.AppID, &key)
	sent = frame.AppendReply(nil, &header, code.OK.String(), &rrdb.ReadResponse{Value: base.BlobOf([]byte("value"))})

	var found rrdb.ReadResponse
	header, result, _ := frame.ParseReply(frame.ProtoTHFT0, sent)
	_ = frame.Decode(result, &found)
	fmt.Println("call", header.Seq, header.Error, found.Value)
	// Output:
	// table 2 "key"
	// call 7 ERR_OK "value"
}
