package pegasus

import (
	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/load"
)

// supplyHash computes the partition hash of a request whose sender has left it at 0, as Pegasus's
// published Python client does. The hash selects the shard of a partition that spans several, and the
// lane of a forwarded write. A hash that really is 0 reveals nothing about the client.
func supplyHash(req *rpc.Request, k *kind) {
	if req.PartitionHash != 0 || k.wide || !keepsRoutes(req) {
		return
	}
	if hash := hashOfArgs(k.op, req.Args); hash != 0 {
		req.SupplyHash(hash)
	}
}

// hashOfArgs returns the partition hash of a request for one hash key, or 0 if its arguments are
// malformed. The key is the argument itself, or else its first field.
func hashOfArgs(op load.Op, args []byte) uint64 {
	var r binproto.Reader
	r.Reset(args)
	if op != load.Get && op != load.TTL && op != load.Remove && op != load.SortKeyCount {
		t, id, err := r.FieldHeader()
		if err != nil || t != thrift.STRUCT || id != 1 {
			return 0
		}
	}
	blob, err := r.Blob()
	if err != nil {
		return 0
	}
	switch op {
	case load.Get, load.TTL, load.Remove, load.Put, load.Incr: // these name a record
		hash, err := key.HashOf(blob)
		if err != nil {
			return 0
		}
		return hash
	default:
		return key.Hash(blob, nil)
	}
}
