package kvrpc

import (
	"errors"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
)

// TermsOf returns the terms of a client's request, which they alias. If they are malformed, it answers the request and
// returns false.
func TermsOf(req *rpc.Request) (kv.Terms, bool) {
	terms, err := kv.DecodeTerms(req.Trailer)
	if err != nil || terms.ID.Named() || len(terms.Riders) > 0 { // only a server may vouch for these
		req.Fail(code.InvalidParameters)
		return terms, false
	}
	return terms, true
}

// Refuse answers a request with the code of an error. The refusal of an id tells the shard's time.
func Refuse(req *rpc.Request, err error) {
	if untimely, ok := errors.AsType[*kv.UntimelyError](err); ok {
		req.FailWith(kvcode.CodeOf(err), &base.Int64{V: int64(untimely.RetryMS())})
		return
	}
	req.Fail(kvcode.CodeOf(err))
}
