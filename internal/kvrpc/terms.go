package kvrpc

import (
	"errors"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
)

// TermsOf decodes the kv.Terms of a client's request. The result aliases the request's buffer. If the terms
// are malformed, TermsOf sends an error reply and returns false.
func TermsOf(req *rpc.Request) (kv.Terms, bool) {
	terms, err := kv.DecodeTerms(req.Trailer)
	if err != nil || terms.ID.Named() || len(terms.Combined) > 0 { // only servers may set these fields
		req.Fail(code.InvalidParameters)
		return terms, false
	}
	return terms, true
}

// Refuse replies to a request with the code for err. If err is a kv.UntimelyError, which rejects a write id
// because of its timestamp, the reply also includes the shard's time.
func Refuse(req *rpc.Request, err error) {
	if untimely, ok := errors.AsType[*kv.UntimelyError](err); ok {
		req.FailWith(kvcode.CodeOf(err), &base.Int64{V: int64(untimely.RetryMS())})
		return
	}
	req.Fail(kvcode.CodeOf(err))
}
