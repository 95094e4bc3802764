// Package lua runs scripts that are not trusted in the reference implementation of Lua 5.4,
// with limits on steps, processor time and memory. Scripts reach no file, network or other
// state, and never call back into Go: bytes go in and bytes come out.
//
// The user of the package brings trusted chunks. They share a table, the host, which they get
// as their argument and scripts cannot see:
//
//	host.load(source, name[, globals])  compiles a script, or raises an error
//	host.wrap(metatable, value)         makes a userdata that hides a value; host.unwrap returns that
//	host.metatable(value)               is the real metatable of a value; host.set_metatable sets it
//	host.coroutine, host.getinfo        are Lua's own, to suspend a script and to find its line
//	host.find, host.gsub                are those of the C library, for patterns that take linear time
//	host.encode_json(value, null)       makes JSON, and host.decode_json(text, null) reads it
//
// They add the functions to it that State.Call calls.
//
// The limits are enforced in state.c, by a debug hook and an allocator. The hook cannot interrupt a
// function of Lua's C library, so sandbox.lua and pattern.lua replace those that could run for long
// with versions written in Lua.
package lua

// #cgo CFLAGS: -I/usr/include/lua5.4 -O2 -Wall
// #cgo linux LDFLAGS: -L${SRCDIR}/../../.build/lua
// #cgo !static LDFLAGS: -llua5.4 -lm
// #cgo static LDFLAGS: -Wl,--push-state -Wl,-Bstatic -llua5.4 -Wl,--pop-state -lm
// #cgo darwin,arm64 CFLAGS: -I/opt/homebrew/opt/lua@5.4/include/lua5.4 -I/opt/homebrew/opt/lua@5.4/include/lua
// #cgo darwin,arm64 LDFLAGS: -L/opt/homebrew/opt/lua@5.4/lib
// #cgo darwin,amd64 CFLAGS: -I/usr/local/opt/lua@5.4/include/lua5.4 -I/usr/local/opt/lua@5.4/include/lua
// #cgo darwin,amd64 LDFLAGS: -L/usr/local/opt/lua@5.4/lib
// #include "state.h"
import "C"

import (
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
	"unsafe"
)

// Limits bound a State. All must be set; zero does not mean unlimited. Instructions are counted in
// hundreds, so a script may slightly overrun Steps. Whether it reaches CPU depends on the machine,
// so two servers may get different outcomes from the same script.
type Limits struct {
	Steps int64 // instructions and function calls of one Call
	// CPU is the processor time of one Call. It ends scripts whose steps are few and costly.
	CPU time.Duration
	// Bytes bounds the whole state. At the limit Lua collects garbage and tries again, except for
	// the buffers in which library functions build long strings. A script can thus get ErrMemory
	// although its live data would fit.
	Bytes int
	// StringBytes bounds one string, and with that the time of one step.
	StringBytes int

	exempt   C.int // from LimitMemory
	reusable C.int // see OpenReusable
}

// LimitMemory bounds the memory of all states of the process together. A part of it is kept for small states.
// 0 lifts the limit.
func LimitMemory(bytes int64) { C.arion_lua_limit_memory(C.size_t(bytes)) }

// Release returns the release of Lua that is linked, and whether it is at least 5.4.8. Earlier ones have known faults
// in the compiler and the garbage collector; scripts/fetch-lua.sh provides a later one.
func Release() (name string, mended bool) {
	var patch int
	_, _ = fmt.Sscanf(C.GoString(C.arion_lua_ident()), "$LuaVersion: Lua 5.4.%d", &patch) // 0 counts as too old
	return fmt.Sprint("5.4.", patch), patch >= 8
}

// The errors of scripts that reach a limit.
var (
	ErrSteps        = errors.New("the script has run for more steps than it may")
	ErrTime         = errors.New("the script has used more processor time than it may")
	ErrMemory       = errors.New("the script needs more memory than it may have")
	ErrElapsed      = errors.New("the script has run for longer than it may")
	ErrSharedMemory = errors.New("the scripts of this server need more memory than their share of node.memory")
)

// maxMessage bounds the text of an error, which scripts choose.
const maxMessage = 1024

// Chunk is trusted code, compiled once and usable in any number of states. Lua does not verify
// bytecode, so a Chunk must never come from outside the program.
type Chunk []byte

var (
	//go:embed sandbox.lua
	sandboxSource string
	//go:embed pattern.lua
	patternSource string

	sandbox = sync.OnceValue(func() []Chunk { return MustCompile(patternSource, sandboxSource) })
)

// MustCompile compiles sources that are part of the program.
func MustCompile(sources ...string) (chunks []Chunk) {
	const compiler = `(...).compile = function(source) return string.dump(assert(load(source, "=builtin")), true) end`
	s, err := open(Limits{Steps: 1e6, CPU: time.Minute, Bytes: 16 << 20, StringBytes: 1 << 20, exempt: 1}, []Chunk{Chunk(compiler)})
	if err != nil {
		panic(err)
	}
	defer s.Close()
	for _, source := range sources {
		chunk, err := s.Call("compile", []byte(source))
		if err != nil {
			panic(err)
		}
		chunks = append(chunks, chunk)
	}
	return chunks
}

// State is an interpreter, for one goroutine at a time. Its memory is outside of the Go heap and is
// freed only by Close. Globals persist from one Call to the next, so scripts that must not
// influence each other need separate states, or a Reset in between.
type State struct{ c *C.arion_lua }

// Open makes a sandbox and runs the chunks in it. The caller closes it.
func Open(l Limits, chunks []Chunk) (*State, error) { return open(l, slices.Concat(sandbox(), chunks)) }

// OpenReusable is Open for a state that can be Reset. Such a state keeps an image of its heap, and the code that
// host.load has compiled. All states together keep at most a quarter of LimitMemory in this way, which is not taken
// from the scripts' memory. Beyond that, OpenReusable returns an ordinary state.
func OpenReusable(l Limits, chunks []Chunk) (*State, error) {
	l.reusable = 1
	s, err := Open(l, chunks)
	if err == nil {
		C.arion_lua_save(s.c)
	}
	return s, err
}

// Reset restores the state, byte for byte, to what OpenReusable has returned. It returns false and changes nothing if
// the state is not reusable.
func (s *State) Reset() bool { return C.arion_lua_reset(s.c) != 0 }

func open(l Limits, chunks []Chunk) (*State, error) {
	s := &State{C.arion_lua_open(C.arion_lua_limits{
		steps: C.int64_t(l.Steps), cpu_ns: C.int64_t(l.CPU), bytes: C.size_t(l.Bytes), string_bytes: C.size_t(l.StringBytes),
		exempt: l.exempt,
	}, l.reusable)}
	if s.c == nil {
		return nil, ErrMemory
	}
	for _, chunk := range chunks {
		if _, err := result(C.arion_lua_run(s.c, chars(chunk), C.size_t(len(chunk)))); err != nil {
			s.Close()
			return nil, err
		}
	}
	return s, nil
}

// Call calls a function of the host with a string, and returns a copy of the string that it
// returns. The error is that of a limit, or has the text that was raised.
//
// Each call gets the full allowance of steps and processor time. It occupies an operating system
// thread and cannot be cancelled. After an error the state remains usable, with whatever the script
// had changed until then.
func (s *State) Call(name string, arg []byte) ([]byte, error) { return s.call(name, arg, 1) }

// Continue is Call with the steps and the processor time that the last call has left. It is for a
// script that has suspended itself in order to ask Go for something.
func (s *State) Continue(name string, arg []byte) ([]byte, error) { return s.call(name, arg, 0) }

func (s *State) call(name string, arg []byte, fresh C.int) ([]byte, error) {
	return result(C.arion_lua_call(s.c, chars([]byte(name)), C.size_t(len(name)), chars(arg), C.size_t(len(arg)), fresh))
}

// EndAfter makes calls fail with ErrElapsed once so much real time has passed, however little of it they have had.
func (s *State) EndAfter(d time.Duration) { C.arion_lua_end_after(s.c, C.int64_t(d)) }

// Close frees the state.
func (s *State) Close() {
	if s.c != nil {
		C.arion_lua_close(s.c)
		s.c = nil
	}
}

func chars(b []byte) *C.char { return (*C.char)(unsafe.Pointer(unsafe.SliceData(b))) }

// result copies the outcome of a call, whose text is valid only until the state is used again.
func result(r C.arion_lua_result) ([]byte, error) {
	switch r.status {
	case C.ARION_LUA_OK:
		return C.GoBytes(unsafe.Pointer(r.text), C.int(r.len)), nil
	case C.ARION_LUA_STEPS:
		return nil, ErrSteps
	case C.ARION_LUA_TIME:
		return nil, ErrTime
	case C.ARION_LUA_ELAPSED:
		return nil, ErrElapsed
	case C.ARION_LUA_SHARED_MEMORY:
		return nil, ErrSharedMemory
	case C.ARION_LUA_MEMORY:
		return nil, ErrMemory
	}
	if r.text == nil {
		return nil, errors.New("the script has raised an error that is not a string")
	}
	return nil, errors.New(C.GoStringN(r.text, C.int(min(r.len, maxMessage))))
}
