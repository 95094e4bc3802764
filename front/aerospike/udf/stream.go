package udf

import "github.com/arionkv/arion/internal/lua"

// Stream is one server's part of an aggregation. Steps and time are limited for each record,
// memory for all of them together.
type Stream struct {
	state   *lua.State
	reduces bool
}

// Stream calls the function with a stream, which the caller closes.
func (c *Call) Stream() (*Stream, error) {
	s, err := c.open(nil)
	if err != nil {
		return nil, err
	}
	reduces, err := s.Call("begin", nil)
	if err != nil {
		s.Close()
		return nil, err
	}
	return &Stream{state: s, reduces: len(reduces) > 0}, nil
}

// Reduces reports whether the client will reduce all that comes out, so that it may come in parts.
func (s *Stream) Reduces() bool { return s.reduces }

// Feed puts a record in, and returns what comes out.
func (s *Stream) Feed(r *Record) ([]Value, error) { return s.values("feed", r.encode()) }

// Finish returns what comes out after the last record.
func (s *Stream) Finish() ([]Value, error) { return s.values("finish", nil) }

// Close frees the interpreter.
func (s *Stream) Close() { s.state.Close() }

func (s *Stream) values(name string, input []byte) ([]Value, error) {
	blocks, err := callForBlocks(s.state, name, input)
	values := make([]Value, len(blocks))
	for i := 0; i < len(blocks) && err == nil; i++ {
		values[i], err = unpack(blocks[i])
	}
	return values, err
}
