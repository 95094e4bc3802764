package thrift

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/replica/gateway"
)

var errorCodes = map[gateway.Code]store.ErrorCode{
	gateway.OutcomeUnknown:  store.ErrorCode_OUTCOME_UNKNOWN,
	gateway.Unavailable:     store.ErrorCode_UNAVAILABLE,
	gateway.Throttled:       store.ErrorCode_THROTTLED,
	gateway.Invalid:         store.ErrorCode_INVALID_ARGUMENT,
	gateway.TooLarge:        store.ErrorCode_TOO_LARGE,
	gateway.NoTable:         store.ErrorCode_NO_TABLE,
	gateway.TableReplaced:   store.ErrorCode_TABLE_REPLACED,
	gateway.Unauthenticated: store.ErrorCode_UNAUTHENTICATED,
	gateway.Forbidden:       store.ErrorCode_FORBIDDEN,
	gateway.Denied:          store.ErrorCode_DENIED_BY_TABLE,
	gateway.NoSpace:         store.ErrorCode_NO_SPACE,
	gateway.NotANumber:      store.ErrorCode_NOT_A_NUMBER,
	gateway.IDReused:        store.ErrorCode_REQUEST_ID_REUSED,
	gateway.ResultsLost:     store.ErrorCode_RESULT_LOST,
	gateway.NotSupported:    store.ErrorCode_NOT_SUPPORTED,
}

// resultOf converts the error of a failed call to its Thrift reply.
func resultOf(err error, e effect) thrift.TStruct {
	if exception, ok := errors.AsType[thrift.TApplicationException](err); ok {
		return exception
	}
	code, _ := errors.AsType[gateway.Code](err)
	failure := &store.StoreError{Code: cmp.Or(errorCodes[code], store.ErrorCode_INTERNAL_ERROR), Message: textOf(err)}
	switch failure.Code {
	case store.ErrorCode_OUTCOME_UNKNOWN, store.ErrorCode_RESULT_LOST, store.ErrorCode_INTERNAL_ERROR:
		failure.MaybeApplied = e == writesKey
	}
	return &store.StorePutResult{Failure: failure} // every method's result struct has the same Failure field
}

// textOf returns the message of err, truncated and converted to valid UTF-8. Every client can then decode it,
// even if it quotes a binary key.
func textOf(err error) string { return strings.ToValidUTF8(fmt.Sprintf("%.1000s", err.Error()), "?") }

func unknownMethod(name string) error {
	text := fmt.Sprintf("there is no method %q; generate the client from Arion's store.thrift", name)
	return thrift.NewTApplicationException(thrift.UNKNOWN_METHOD, text)
}

func protocolError(cause error) error {
	text := "the call cannot be decoded, and was not executed: " + textOf(cause)
	return thrift.NewTApplicationException(thrift.PROTOCOL_ERROR, text)
}

// checkGiven returns an error if the client omitted a binary argument. An omitted argument is nil, whereas an
// empty one is an empty non-nil slice.
func checkGiven(name string, value []byte) error {
	if value == nil {
		return gateway.Invalid.Because("%s is null or missing", name)
	}
	return nil
}

// checkNotEmpty returns an error if a key or a list is empty.
func checkNotEmpty[T any](name string, value []T) error {
	if len(value) == 0 {
		return gateway.Invalid.Because("%s cannot be empty in this call", name)
	}
	return nil
}

// checkRange returns an error if an optional number is set and is outside the range [1, most].
func checkRange[T int32 | int64](name string, value *T, most T) error {
	if value != nil && (*value < 1 || *value > most) {
		return gateway.Invalid.Because("%s must be from 1 to %d, not %d", name, most, *value)
	}
	return nil
}
