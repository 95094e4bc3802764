package binproto_test

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/binproto"
)

// Reader and Writer embed a nil thrift.TProtocol, so the compiler does not notice a method that they
// lack, as after an upgrade of the library. The first message that needed it would cause a panic.
func TestEveryMethodOfItsDirectionIsImplemented(t *testing.T) {
	for m := range reflect.TypeFor[thrift.TProtocol]().Methods() {
		var args []reflect.Value
		for in := range m.Type.Ins() {
			args = append(args, reflect.Zero(in))
		}
		callOn := func(p thrift.TProtocol) func() {
			return func() { reflect.ValueOf(p).MethodByName(m.Name).Call(args) }
		}
		if !strings.HasPrefix(m.Name, "Write") {
			require.NotPanics(t, callOn(new(binproto.Reader)), "Reader.%s", m.Name)
		}
		if !strings.HasPrefix(m.Name, "Read") && m.Name != "Skip" {
			require.NotPanics(t, callOn(new(binproto.Writer)), "Writer.%s", m.Name)
		}
	}
}

// No input can make a generated decoder write, or an encoder read, because they contain no such
// call. The generator names the protocol of the one iprot, and that of the other oprot.
func TestGeneratedCodeKeepsToItsDirection(t *testing.T) {
	files, err := filepath.Glob("../admin/*.go")
	require.NoError(t, err)
	wrong := regexp.MustCompile(`iprot\.Write|oprot\.(Read|Skip)|[wW]rite\w*\(ctx, iprot|Read\w*\(ctx, oprot`)
	uses := 0
	for _, file := range append(files, "../rrdb/rrdb.go", "../../arion/arion.go") {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, line := range slices.Compact(slices.Sorted(strings.Lines(string(source)))) {
			if strings.Contains(line, "iprot") || strings.Contains(line, "oprot") {
				require.NotRegexp(t, wrong, line, file)
				uses++
			}
		}
	}
	require.NotZero(t, uses, "the generator has changed its names")
}
