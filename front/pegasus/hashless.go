package pegasus

import (
	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/load"
)

// supplyHash computes the partition hash for a request whose client left it at 0, as the published Pegasus
// Python client does. The hash is needed to select the shard when a partition spans several shards, and to
// select the lane of a forwarded write. If the computed hash is also 0, the request is left unchanged,
// because there is no evidence that the client omitted it.
func supplyHash(req *rpc.Request, k *kind) {
	if req.PartitionHash != 0 || k.wide || !keepsRoutes(req) {
		return
	}
	if hash := hashOfArgs(k.op, req.Args); hash != 0 {
		req.SupplyHash(hash)
	}
}

// hashOfArgs computes the partition hash from the arguments of a request on one hash key. It returns 0 if the
// arguments are malformed. Depending on op, the key is either the whole argument or its first field.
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
	case load.Get, load.TTL, load.Remove, load.Put, load.Incr: // the key contains both the hash key and the sort key
		hash, err := key.HashOf(blob)
		if err != nil {
			return 0
		}
		return hash
	default:
		return key.Hash(blob, nil)
	}
}
