package rpc

import "github.com/arionkv/arion/idl/pegasus/frame"

// Decoding returns a Handler that decodes the request's argument and passes it to h. If the argument is
// malformed, the request fails and h is not called.
func Decoding[M frame.Message](newArg func() M, h func(*Request, M)) Handler {
	return func(req *Request) {
		if arg := newArg(); req.DecodeOrFail(arg) {
			h(req, arg)
		}
	}
}
