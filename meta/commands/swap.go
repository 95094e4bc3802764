package commands

import (
	"context"

	"github.com/arionkv/arion/ops"
)

func planSwap(ctx context.Context, r request) (ops.Swap, error) {
	token := ""
	if len(r.args) > 2 {
		token = r.args[2]
	}
	return r.PlanSwap(ctx, r.state, [2]string(r.args), token)
}

func swapTables(ctx context.Context, r request) (ops.Swap, error) {
	return r.SwapTables(ctx, [2]string(r.args), r.args[2])
}
