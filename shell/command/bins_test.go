package command

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/test/fakekv"
)

func TestValuesOfBins(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for typed, want := range map[string]string{
			`7`: `7`, `-1.5`: `-1.5`, `true`: `true`, `"7"`: `"7"`, `[1, "a"]`: `[1,"a"]`,
			`Ada`: `"Ada"`, `a=b`: `"a=b"`, ``: `""`, `[1,`: `"[1,"`, `7 days`: `"7 days"`,
			`null`:             `"null"`,           // as JSON it would delete the bin
			`9007199254740993`: `9007199254740993`, // no float holds it
		} {
			assert.Equal(t, "x = "+want, s.ok("bins operate users ada write 'x="+typed+"' read x"))
		}
		for _, unfit := range []string{`18446744073709551615`, `{"geo":{"lat":1}}`} {
			require.Contains(t, s.ends(ExitUsage, "bins operate users ada write 'x="+unfit+"'"), "cannot hold this JSON")
		}
	})
}

func TestOperationsRunInOrder(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("create b -p 2 --model bins")
		s.ok("use b")
		s.ok("bins operate users ada write s=b append s=c prepend s=a add n=2 add n=-5 write old=1")
		s.ok("bins operate users ada remove old")
		require.Equal(t, `"users" "ada" : {"n":-3,"s":"abc"}`, s.ok("bins get users ada"))
		require.Contains(t, s.ends(ExitFailed, "bins operate users ada add s=1"), "not valid for the bin's type")
		s.ends(ExitNotFound, "bins operate users bob touch")
	})
}

func TestKeysOfBins(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		keys := []string{"a 7", "a int:7", "a 'int:7'", "a 'digest:7'", "b 7"}
		for i, k := range keys {
			s.ok(fmt.Sprintf("bins operate %s write n=%d", k, i))
		}
		for i, k := range keys {
			require.Contains(t, s.ok("bins get "+k), fmt.Sprintf(`{"n":%d}`, i), k)
		}
		s.ok("bins del b digest:" + s.cells("digest", "bins scan b"))
		s.ends(ExitNotFound, "bins get b 7")
	})
}

func TestMistakesAboutBins(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"bins get s digest:abcd":             "40 hexadecimal",
			"bins del s digest:":                 "40 hexadecimal",
			"bins get s int:1.5":                 "64-bit integer",
			"bins operate s k put a=1":           "not an operation",
			"bins operate s k write a":           "NAME=VALUE",
			"bins operate s k remove a=1":        "NAME=VALUE",
			"bins operate s k write a=1 read":    "name of a bin",
			"bins operate s k touch --ttl soon":  "soon",
			"bins del s k --if_generation 65536": "65535",
			"bins import -":                      "specify a file",
		})
		require.Empty(t, s.ok("bins scan"))
	})
}

func TestFilesOfBins(t *testing.T) {
	const ada = `{"set":"users","key":"ada","bins":{"n":1}}` + "\n"
	scenario(t, "a line keeps types and bytes", func(t *testing.T, s *testShell) {
		for _, bin := range []bins.Op{
			{Particle: bins.ParticleInteger, Value: []byte{0x80, 0, 0, 0, 0, 0, 0, 1}},
			{Particle: bins.ParticleFloat, Value: binary.BigEndian.AppendUint64(nil, math.Float64bits(2))},
			{Particle: bins.ParticleFloat, Value: binary.BigEndian.AppendUint64(nil, math.Float64bits(math.Inf(1)))},
			{Particle: bins.ParticleString, Value: []byte("<\x00\xff>")},
			{Particle: bins.ParticleBytes, Value: []byte("text")},
		} {
			bin.Code, bin.Name = bins.OpWrite, "x"
			want := client.BinName("users", "ada")
			want.Bins = []bins.Op{bin}
			text, err := json.Marshal(transfer.BinLineOf(want))
			require.NoError(t, err)
			in, err := transfer.NewReader(transfer.JSONL, bytes.NewReader(text), transfer.Options{Model: setting.ModelBins})
			require.NoError(t, err)
			got, err := in.Next()
			require.NoError(t, err)
			require.Equal(t, want, got.Bins, "%s", text)
		}
	})
	scenario(t, "what has expired stays away", func(t *testing.T, s *testShell) {
		s.write("x", ada+`{"set":"users","key":"old","expires":"2020-01-01T00:00:00Z","bins":{"n":1}}`)
		require.Contains(t, s.ok("bins import x"), "1 already expired")
		require.Equal(t, `"users" "ada" : {"n":1}`, s.ok("bins scan"))
	})
	scenario(t, "a line that is no record is named", func(t *testing.T, s *testShell) {
		for _, line := range []string{`{"key":`, `{"digest":"xyz","bins":{"n":1}}`, `{"bins":{"n":1}}`, `{"set":"users","key":"ada"}`} {
			s.write("x", ada+line)
			require.Regexp(t, "(?s)1 record imported.*1 rejected.*line 2: ", s.ends(ExitFailed, "bins import x"))
		}
	})
	scenario(t, "an export that failed leaves no file", func(t *testing.T, s *testShell) {
		s.ends(ExitNotFound, "bins export x --table missing")
		require.NoFileExists(t, "x")
		s.write("x", "precious")
		s.ends(ExitUsage, "bins export x")
		require.Equal(t, "precious", s.read("x"))
	})
}

func TestBinsSurviveAPipe(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		keys := []string{"users 7", "users int:7", "'' hex:ff00", "users digest:" + strings.Repeat("ab", 20)}
		for _, k := range keys {
			s.ok("bins operate " + k + ` write f=2.0 write n=9007199254740993 write 'z=[1,{"a":"<b>"}]'`)
		}
		want := s.ok("bins scan")
		s.Stdin = strings.NewReader(s.ok("bins export -"))
		for _, k := range keys {
			s.ok("bins del " + k)
		}
		require.EqualValues(t, len(keys), s.object("bins import -")["written"])
		require.Equal(t, want, s.ok("bins scan"))

		s.Printer.Out = new(closedPipe)
		s.ends(ExitFailed, "bins export -")
	})
}

// A misspelt expires would make the record permanent, and a misspelt set would give it another digest.
func TestBinsImportRefusesUnknownFields(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x", `{"key":"ada","expiers":"2020-01-01T00:00:00Z","bins":{"n":1}}`)
		require.Contains(t, s.ends(ExitFailed, "bins import x"), "expiers")
		require.Empty(t, s.ok("bins scan"))
	})
}

// Status 2 invites the user to correct the command and repeat it, which must not add twice.
func TestMisspeltColumnKeepsOperateFromWriting(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const line = "bins operate users ada add n=1 read n"
		s.ends(ExitUsage, line+" --columns valeu")
		s.ends(ExitUsage, line+" --sort -valeu")
		require.Equal(t, "1", s.cells("value", line))
	})
}

// In the protocol a TTL of 0 is the table's default and not "never", and a generation of 0 is a
// condition and not its absence.
func TestFlagsOfBinsReachTheServer(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		var server binServer
		server.replaceNodes(s)
		for _, tc := range []struct {
			line            string
			ttl, generation uint32
			conditional     bool
		}{
			{line: "bins operate s k touch"},
			{line: "bins operate s k touch --ttl 1d", ttl: 86400},
			{line: "bins operate s k touch --ttl never", ttl: math.MaxUint32},
			{line: "bins operate s k write n=1 --if_generation 0", conditional: true},
			{line: "bins del s k"},
			{line: "bins del s k --if_generation 65535", conditional: true, generation: 65535},
		} {
			request := server.requestOf(s, tc.line)
			assert.Equal(t, tc.ttl, request.TTL, tc.line)
			assert.Equal(t, tc.generation, request.Generation, tc.line)
			assert.Equal(t, tc.conditional, request.Info2&aerospike.Info2GenerationEqual != 0, tc.line)
		}
		scan := server.requestOf(s, "bins scan --limit 7")
		require.Equal(t, binary.BigEndian.AppendUint64(nil, 7), scan.Fields.Get(aerospike.FieldMaxRecords))
	})
}

// An import restores a record as the file has it. Neither bins of an older record nor the table's
// default TTL may be added, and the generation in the file is no condition.
func TestImportedBinsReplaceTheirRecord(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		var server binServer
		server.replaceNodes(s)
		for expires, ttl := range map[string]uint32{`null`: math.MaxUint32, `"2030-01-01T00:00:01Z"`: 1, `"2030-01-01T02:00:00+01:00"`: 3600} {
			s.write("x", `{"key":"ada","generation":7,"bins":{"n":1},"expires":`+expires+`}`)
			request := fakekv.BatchRows(server.requestOf(s, "bins import x").Fields.Get(aerospike.FieldBatch))[0]
			require.Equal(t, ttl, request.TTL, expires)
			require.NotZero(t, request.Info3&aerospike.Info3CreateOrReplace)
			require.Zero(t, request.Info2&aerospike.Info2GenerationEqual)
		}
	})
}

// The exit statuses of docs/reference/shell.md hold for this protocol too.
func TestStatusOfARefusedWriteOfBins(t *testing.T) {
	for _, tc := range []struct {
		name   string
		result uint8
		status int
	}{
		{"another generation", aerospike.WrongGeneration, ExitNotFound},
		{"no right", aerospike.RoleViolation, ExitRefused},
		{"overloaded", aerospike.Overload, ExitBusy},
		{"no leader", aerospike.Unavailable, ExitUnreachable},
		{"timed out on the server", aerospike.Timeout, ExitInDoubt},
	} {
		scenario(t, tc.name, func(t *testing.T, s *testShell) {
			(&binServer{results: []uint8{tc.result, tc.result}}).replaceNodes(s)
			s.ok("create b -p 2 --model bins")
			s.ends(tc.status, "bins operate s k add n=1 --if_generation 1 --table b")
			s.ends(tc.status, "bins del s k --if_generation 1 --table b")
		})
	}
}

// A record that the table will never take is rejected with its line. A full disk stops the import.
func TestImportOfBinsRejectsAndResumes(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		server := binServer{results: []uint8{aerospike.OK, aerospike.TooBig, aerospike.OutOfSpace}}
		server.replaceNodes(s)
		const line = "bins import x.csv --key_column id -b 1"
		s.write("x.csv", "id,n\na,1\nb,2\nc,3\nd,4\n")
		resume := s.advisedFlags(ExitBusy, line)
		requests, _ := server.received()
		require.Len(t, requests, 3)
		require.Contains(t, s.ends(ExitUsage, line+resume+" --set other"), "was started with")

		require.Contains(t, s.ends(ExitFailed, line+resume), `3 records imported into "temp", 1 rejected`)
		requests, _ = server.received()
		require.Len(t, requests, 2)
		require.Regexp(t, `^{"bins":{"n":2},.*"key":"b","line":3}\n$`, s.read("x.csv.rejects"))
		require.EqualValues(t, 1, s.object("bins import x.csv.rejects")["written"])
	})
}
