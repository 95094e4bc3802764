// Package script runs Redis Lua scripts in the sandbox provided by package lua. The scripts are written for
// Lua 5.1, which translate.go and lua51.lua emulate on top of the sandbox. The other .lua files implement
// Redis's Lua libraries.
//
// The package stores no data and implements no Redis commands. redis.call suspends the script, and the caller
// of Run supplies the reply. Every run uses a new interpreter. See docs/design/0048-redis-scripts.md.
//
// Go and Lua exchange the following messages. Numbers are big-endian. A block is a u32 length followed by
// that many bytes. A list is a u32 count followed by that many blocks.
//
//	start:   version of RESP u8 │ seed i64 │ digest, block │ source, block │ KEYS, list │ ARGV, list
//	request: '2' or '3' │ a block for each word of a command; answered in that version of RESP
//	         'A' │ the same; answered with whether the user may run it
//	         'H' │ bytes; answered with their digest
//	         'T' │ source; answered with its translation
//	         'R' │ the script's reply, which ends the run
package script

import (
	"cmp"
	"crypto/sha1"
	"embed"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/lua"
)

// MaxSource is the maximum length of a script, in bytes. The script is compiled again for every run.
const MaxSource = 1 << 20

// limits are the resource limits for each run of a script. The string size limit is large enough for the
// largest record value.
var limits = lua.Limits{Steps: 50_000_000, CPU: 2 * time.Second, Bytes: 64 << 20, StringBytes: 17 << 20}

var errRequest = errors.New("the script has made a malformed request")

//go:embed *.lua
var files embed.FS

// chunks returns the compiled .lua files, keyed by name without the extension.
var chunks = sync.OnceValue(func() map[string]lua.Chunk {
	all := map[string]lua.Chunk{}
	entries, _ := files.ReadDir(".") // cannot fail: the files are embedded
	for _, e := range entries {
		source, _ := files.ReadFile(e.Name())
		all[strings.TrimSuffix(e.Name(), ".lua")] = lua.MustCompile(string(source))[0]
	}
	return all
})

// Script is a Lua script that has been checked for compile errors. It is safe for concurrent use.
type Script struct {
	Digest string
	Source string
	// ReadOnly is true if the script's shebang line has the no-writes flag.
	ReadOnly bool

	translated string
	chunks     []lua.Chunk
}

// Digest returns the SHA-1 hash of source in lower-case hexadecimal. Clients use it to identify the script.
func Digest(source []byte) string {
	sum := sha1.Sum(source)
	return hex.EncodeToString(sum[:])
}

// Compile compiles a script without running it. Its errors use the same wording as Redis.
func Compile(source []byte) (*Script, error) {
	if len(source) > MaxSource {
		return nil, fmt.Errorf("a script may be at most %d bytes long", MaxSource)
	}
	s := &Script{Digest: Digest(source), Source: string(source)}
	body, problem := s.readHeader()
	if problem != "" {
		return nil, errors.New(problem)
	}
	// The to-be-closed variable disables tail calls, which would lose the line number in error messages.
	s.translated, s.chunks = "local _<close> = nil "+translate(body), librariesFor(body)
	state, err := lua.Open(limits, s.chunks)
	if err != nil {
		return nil, err
	}
	defer state.Close()
	if _, err = state.Call("check", []byte(s.translated)); err != nil {
		return nil, fmt.Errorf("%s: %w", "Error compiling script (new function)", err)
	}
	return s, nil
}

// Size returns the approximate memory used by the script, in bytes.
func (s *Script) Size() int { return 512 + len(s.Source) + len(s.translated) }

// readHeader parses an optional shebang line such as "#!lua flags=no-writes". It returns the source with that
// line blanked, or an error message.
func (s *Script) readHeader() (body, problem string) {
	if !strings.HasPrefix(s.Source, "#!") {
		return s.Source, ""
	}
	line, _, whole := strings.Cut(s.Source, "\n")
	words := strings.Fields(line)
	switch {
	case !whole:
		return "", "Invalid script shebang"
	case words[0] != "#!lua":
		return "", fmt.Sprintf("Unexpected engine in script shebang: %.128s", words[0])
	}
	for _, word := range words[1:] {
		flags, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return "", fmt.Sprintf("Unknown lua shebang option: %.128s", word)
		}
		for flag := range strings.SplitSeq(flags, ",") {
			switch flag {
			case "no-writes":
				s.ReadOnly = true
			case "", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys":
			default:
				return "", fmt.Sprintf("Unexpected flag in script shebang: %.128s", flag)
			}
		}
	}
	return s.Source[len(line):], ""
}

// librariesFor returns the Lua libraries to load for source. It omits those that the source cannot access,
// because loading them takes longer than most scripts take to run.
func librariesFor(source string) []lua.Chunk {
	all := chunks()
	needed := []lua.Chunk{all["lua51"], all["redis"], all["tables"]}
	for _, name := range []string{"bit", "cjson", "cmsgpack", "struct"} {
		if slices.ContainsFunc([]string{name, "_G", "loadstring"}, func(word string) bool { return strings.Contains(source, word) }) {
			needed = append(needed, all[name])
		}
	}
	return needed
}

// Call holds the inputs and callbacks for one run of a script.
type Call struct {
	Keys, Args [][]byte
	// V3 selects RESP3 for the script's reply.
	V3 bool
	// MaxDuration limits the wall-clock time of the run, including the commands that it calls. If it is 0, the
	// limit is 5 seconds.
	MaxDuration time.Duration
	// Command executes a Redis command for the script and returns the reply, in RESP3 if v3 is set. It may
	// retain args. If it returns an error, the run is aborted.
	Command func(args [][]byte, v3 bool) ([]byte, error)
	// Allows implements redis.acl_check_cmd. It returns the RESP reply 1 if the user is allowed to run the
	// command, and otherwise 0 or an error.
	Allows func(args [][]byte) []byte
}

const defaultDuration = 5 * time.Second

// Run runs the script and returns its reply. If the script raises an error, the reply is an error reply. err
// is set if the script exceeded a limit or if c.Command failed.
func (s *Script) Run(c Call) (reply []byte, err error) {
	state, err := lua.Open(limits, s.chunks)
	if err != nil {
		return nil, err
	}
	defer state.Close()
	began, limit := time.Now(), cmp.Or(c.MaxDuration, defaultDuration)
	state.EndAfter(limit)
	request, err := state.Call("start", s.input(&c))
	for err == nil {
		if len(request) > 0 && request[0] == 'R' {
			return request[1:], nil
		}
		if time.Since(began) > limit {
			err = lua.ErrElapsed
			break
		}
		if reply, err = c.answer(request); err == nil {
			request, err = state.Continue("resume", reply)
		}
	}
	if errors.Is(err, lua.ErrElapsed) {
		err = fmt.Errorf("the script and its commands ran for more than %v", limit)
	}
	return nil, err
}

func (s *Script) input(c *Call) []byte {
	b := []byte{2}
	if c.V3 {
		b[0] = 3
	}
	b = appendBlock(appendBlock(binary.BigEndian.AppendUint64(b, rand.Uint64()), s.Digest), s.translated)
	for _, list := range [][][]byte{c.Keys, c.Args} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(list)))
		for _, item := range list {
			b = appendBlock(b, item)
		}
	}
	return b
}

func appendBlock[T string | []byte](dst []byte, b T) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(b))), b...)
}

func (c *Call) answer(request []byte) ([]byte, error) {
	if len(request) == 0 {
		return nil, errRequest
	}
	kind, b := request[0], request[1:]
	switch {
	case kind == 'H':
		return []byte(Digest(b)), nil
	case kind == 'T' && len(b) <= MaxSource:
		return []byte(translate(string(b))), nil
	case kind != '2' && kind != '3' && kind != 'A' || len(b) == 0:
		return nil, errRequest
	}
	var args [][]byte
	for len(b) > 0 {
		if len(b) < 4 || int64(binary.BigEndian.Uint32(b)) > int64(len(b)-4) {
			return nil, errRequest
		}
		end := 4 + binary.BigEndian.Uint32(b)
		args, b = append(args, b[4:end:end]), b[end:]
	}
	if kind == 'A' {
		return c.Allows(args), nil
	}
	return c.Command(args, kind == '3')
}
