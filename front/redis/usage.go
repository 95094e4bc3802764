package redis

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

var memoryCommands = subcommands{"usage": {-3, serveMemoryUsage}}

// serveMemoryUsage handles MEMORY USAGE. It reports the uncompressed size of a key's records, counting the
// key, field name and value of each. As in Redis, the size of a large hash is estimated from a sample of its
// fields, unless SAMPLES is 0.
func serveMemoryUsage(s *session, args [][]byte) {
	samples := int64(minPageFields)
	for rest := args[3:]; len(rest) > 0; rest = rest[2:] {
		if !is(rest[0], "samples") || len(rest) == 1 {
			s.out.Error(errSyntax)
			return
		}
		var ok bool
		if samples, ok = object.ParseInteger(rest[1]); !ok {
			s.out.Error(errInteger)
			return
		}
	}
	if samples < 0 {
		s.out.Error(errSyntax)
		return
	}
	var size int64
	var found bool
	err := s.onOneTable(func() (err string) {
		size, found, err = s.sizeOf(args[2], samples)
		return err
	})
	switch {
	case err != "":
		s.out.Error(err)
	case found:
		s.out.Int(size)
	default:
		s.out.Null()
	}
}

func (s *session) sizeOf(key []byte, samples int64) (size int64, found bool, err string) {
	r, err := s.inspect(gate.Fresh, key, object.GetString, object.Lengths, 0)
	if err != errWrongType {
		return int64(len(key)) + r.Int, r.Kind == object.Integer, err
	}
	var seen int64
	for from := []byte(nil); samples == 0 || seen < samples; {
		if r, err = s.inspect(gate.Further, key, object.ScanFields, 0, minPageFields, from); err != "" {
			return 0, false, err
		}
		for _, pair := range r.fields(r.Int-1, 0) {
			size, seen = size+int64(len(key)+len(pair[0])+len(pair[1])), seen+1
		}
		if from = r.items.Next().Text; from == nil {
			return size, seen > 0, ""
		}
	}
	r, err = s.inspect(gate.Further, key, object.CountFields, 0, 0)
	return int64(float64(size) / float64(seen) * float64(r.Int)), r.Int > 0, err
}

// inspect runs a single read operation on key, outside any batch.
func (s *session) inspect(stage gate.Stage, key []byte, code object.Code, flags object.Flags, number int64, args ...[]byte) (r result, err string) {
	query := &kv.Inspect{Ops: object.AppendOp(nil, code, flags, number, args...), Want: kv.Want{HashKey: key}}
	c := route.Call{Op: load.MultiGet, Stage: stage, Query: query}
	if s.do(&c) != nil || c.Status != kv.OK || len(c.Rows) != 1 {
		return r, s.callError(&c)
	}
	r.items = c.Rows[0].Value
	if r.Result = r.items.Next(); r.Kind == object.Failure {
		return r, new(command).faultText(r.Fault)
	}
	return r, ""
}
