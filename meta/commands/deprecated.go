package commands

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/api"
)

// recoverPartition serves partition.recover, the former name of shard.recover. If the command's argument names a
// partition, recoverPartition recovers the shard that stores that partition.
func recoverPartition(ctx context.Context, r request) (string, error) {
	name := r.args[0]
	if _, err := api.FindTable(r.state, name); name == "all" || err == nil {
		return recoverShards(ctx, r)
	}
	if at := strings.LastIndexByte(name, '.'); at > 0 {
		partition, malformed := strconv.Atoi(name[at+1:])
		if t, err := api.FindTable(r.state, name[:at]); cmp.Or(err, malformed) == nil && partition >= 0 && partition < int(t.PartitionCount) {
			r.args = append([]string{fmt.Sprintf("%d.%d", t.ID, t.ByPartition()[partition])}, r.args[1:]...)
			return recoverShards(ctx, r)
		}
	}
	return "", fault.Errorf(fault.NotFound, "%q is neither a table nor a partition", name)
}
