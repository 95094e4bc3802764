// Package kvrpc carries the terms and the errors of kv over the calls of package rpc. What needs no transport is in
// package kvcode, so that test/fakekv does not link the servers' libraries.
package kvrpc

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
)

// ErrorOfCall classifies the error of a call through an rpc.Pool: the other server's refusal,
// kv.ErrNotLeader if it was never sent, and else kv.ErrTimeout, since the outcome is unknown.
func ErrorOfCall(err error) error {
	refused, answered := errors.AsType[*code.Error](err)
	switch {
	case err == nil || (answered && kvcode.ErrorOf(refused.Code) == nil):
		return err
	case answered:
		return kvcode.ErrorOf(refused.Code)
	case errors.Is(err, rpc.ErrUnreachable):
		return fmt.Errorf("%w: %w", kv.ErrNotLeader, err)
	}
	return fmt.Errorf("%w: %w", kv.ErrTimeout, err)
}
