// Package kvrpc transmits kv's request options (kv.Terms) and errors over package rpc. Code that needs no
// transport is in package kvcode, so that test/fakekv does not link the server's libraries.
package kvrpc

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
)

// ErrorOfCall converts the error of a call through an rpc.Pool to a kv error. If the server replied, the
// result is the server's error. If the request was never sent, it is kv.ErrNotLeader. Otherwise the outcome
// is unknown, and the result is kv.ErrTimeout.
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
