// Package udf runs user-defined functions as Aerospike's clients register them: Lua modules that
// see records, lists, maps, bytes and streams (the .lua files here).
//
// It stores nothing: a function gets a copy of a record, and what it wants changed is returned.
// Every call begins with an interpreter in its initial state, so that nothing of one call is seen by another.
//
// Between Go and Lua numbers are big-endian, and a block is its length, u32, and its bytes.
package udf

import (
	"embed"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/lua"
	"github.com/arionkv/arion/kv/bins"
)

// limits hold for each record. They let a function take apart the largest record, and put it
// together again, unless it is made of very small elements.
var limits = lua.Limits{Steps: 50_000_000, CPU: 2 * time.Second, Bytes: 64 << 20, StringBytes: 4 * bins.MaxBytes}

//go:embed *.lua
var files embed.FS

// library compiles the embedded Lua runtime once, for all interpreters.
var library = sync.OnceValue(func() []lua.Chunk {
	var sources []string
	for _, name := range []string{"collections", "bytes", "msgpack", "record", "stream", "time", "module"} {
		source, _ := files.ReadFile(name + Suffix) // embedded
		sources = append(sources, string(source))
	}
	return lua.MustCompile(sources...)
})

// Suffix ends the file name of a module. Calls name the module without it.
const Suffix = ".lua"

var (
	// ErrNotFound says that module or function do not exist. Clients know the text.
	ErrNotFound  = errors.New("function not found")
	errArguments = errors.New("the arguments are not a valid list")
	errValue     = errors.New("the function produced a value that cannot be stored, such as a map with a float key")
)

// Call is a function with its arguments.
type Call struct {
	Modules          map[string]string // all sources, by file name
	Module, Function string
	Arguments        []byte // a MessagePack list; empty: none
	Now              time.Time
	Pool             *Pool // supplies the interpreter of Apply; may be nil
}

// Value is a value as bins have it.
type Value struct {
	Particle byte
	Data     []byte
}

// Check compiles a module without running it. The error reads FILE:LINE: TEXT.
func Check(file, source string) error {
	s, err := lua.Open(limits, library())
	if err != nil {
		return err
	}
	defer s.Close()
	if err = addModule(s, file, source); err == nil {
		_, err = s.Call("check", []byte(strings.TrimSuffix(file, Suffix)))
	}
	return err
}

func addModule(s *lua.State, file, source string) error {
	_, err := s.Call("add", appendBlock(appendBlock(nil, strings.TrimSuffix(file, Suffix)), source))
	return err
}

// Registered reports whether there is such a module.
func (c *Call) Registered() bool { return c.Modules[c.Module+Suffix] != "" }

// open returns an interpreter that has run the module and found the function.
func (c *Call) open(pool *Pool) (*lua.State, error) {
	s, err := pool.get()
	if err != nil {
		return nil, err
	}
	if err = c.addModules(s); err == nil {
		err = c.prepare(s)
	}
	if err != nil {
		pool.put(s)
		return nil, err
	}
	return s, nil
}

// addModules copies module sources into the interpreter: only the called one if its text does not
// contain "require", and otherwise all of them.
func (c *Call) addModules(s *lua.State) error {
	source, ok := c.Modules[c.Module+Suffix]
	switch {
	case !ok:
		return ErrNotFound
	case !strings.Contains(source, "require"):
		return addModule(s, c.Module+Suffix, source)
	}
	for file, source := range c.Modules {
		if err := addModule(s, file, source); err != nil {
			return err
		}
	}
	return nil
}

// prepare sends module, function and arguments as blocks, Unix milliseconds i64, and a seed i64.
func (c *Call) prepare(s *lua.State) error {
	arguments := c.Arguments
	if len(arguments) == 0 {
		arguments = []byte{0x90}
	}
	if !bins.IsArgumentList(arguments) {
		return errArguments
	}
	input := appendBlock(appendBlock(appendBlock(nil, c.Module), c.Function), arguments)
	input = binary.BigEndian.AppendUint64(input, uint64(c.Now.UnixMilli()))
	_, err := s.Call("prepare", binary.BigEndian.AppendUint64(input, rand.Uint64()))
	return err
}

func appendBlock[T string | []byte](dst []byte, b T) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(b))), b...)
}

// callForBlocks calls a function of the Lua runtime and splits its result into blocks. User code
// can tamper with the runtime, so the result is validated like any untrusted input.
func callForBlocks(s *lua.State, name string, input []byte) (blocks [][]byte, err error) {
	b, err := s.Call(name, input)
	for len(b) > 0 {
		if len(b) < 4 || int64(binary.BigEndian.Uint32(b)) > int64(len(b)-4) {
			return nil, errValue
		}
		end := 4 + binary.BigEndian.Uint32(b)
		blocks, b = append(blocks, b[4:end]), b[end:]
	}
	return blocks, err
}

func unpack(packed []byte) (Value, error) {
	particle, data, ok := bins.Unpack(packed)
	if !ok {
		return Value{}, errValue
	}
	return Value{particle, data}, nil
}
