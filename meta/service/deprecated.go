package service

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/meta/catalog"
)

// recoverPartition serves partition.recover, the former name of shard.recover. Its argument names a
// partition, so it is replaced by the shard that stores that partition.
func (s *Service) recoverPartition(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) == 0 || args[0] == "all" || tableByText(state, args[0]) != nil {
		return s.recover(ctx, state, args)
	}
	shard, err := shardOfPartition(state, args[0])
	if err != nil {
		return "", err
	}
	return s.recover(ctx, state, slices.Concat([]string{shard}, args[1:]))
}

// shardOfPartition translates TABLE.PARTITION into TABLE_ID.SHARD.
func shardOfPartition(state *catalog.State, name string) (string, error) {
	if at := strings.LastIndexByte(name, '.'); at > 0 {
		partition, err := strconv.Atoi(name[at+1:])
		if t := tableByText(state, name[:at]); t != nil && err == nil {
			if shards := t.ByPartition(); partition >= 0 && partition < len(shards) {
				return fmt.Sprintf("%d.%d", t.ID, shards[partition]), nil
			}
		}
	}
	return "", fmt.Errorf("%q is neither a table nor a partition", name)
}
