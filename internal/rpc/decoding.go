package rpc

import "github.com/arionkv/arion/idl/pegasus/frame"

// Decoding returns a Handler that decodes the argument for h. A request with a malformed one fails without it.
func Decoding[M frame.Message](newArg func() M, h func(*Request, M)) Handler {
	return func(req *Request) {
		if arg := newArg(); req.DecodeOrFail(arg) {
			h(req, arg)
		}
	}
}
