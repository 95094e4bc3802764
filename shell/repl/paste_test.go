package repl

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

// To the line editor Tab means completion, Ctrl-U deletes the line, and NUL runs it.
func TestPastedControlCharactersAreText(t *testing.T) {
	const value = "a\tb\x15c\x00d\x1b[Ae\nf\ue00a"
	line := pasted("set k s '" + value + "'")
	require.NotRegexp(t, `[\x00-\x1f]`, line)
	require.NotRegexp(t, `[\x00-\x1f]`, string(new(painter).Paint([]rune(line), 0)))
	atPrompt(t, "and are stored", func(t *testing.T, y *typist) {
		y.types(line)
		got, _ := y.kv.Value("temp", []byte("k"), []byte("s"))
		require.Equal(t, value, string(got))
	})
}

// A slow link cuts the input anywhere: within a marker, or between CR and LF.
func TestPasteDoesNotDependOnHowItIsRead(t *testing.T) {
	const sent = "\x1b[A" + pasteBegin + "ä\r\n\nb\r" + pasteEnd + "\t\r" + pasteBegin + "\n" + pasteEnd
	want := strings.ReplaceAll("\x1b[Aä||b|\t\r|", "|", string(lineEnd))
	for i := range len(sent) {
		for k := i; k < len(sent); k++ {
			got, err := io.ReadAll(iotest.OneByteReader(&pasteReader{in: &pieces{[]string{sent[:i], sent[i:k], sent[k:]}}}))
			require.NoError(t, err)
			require.Equal(t, want, string(got), "cut at %d and %d", i, k)
		}
	}
}

// The line editor takes both NUL and the end of its input for Enter.
func TestHalfTypedLineDoesNotRun(t *testing.T) {
	atPrompt(t, "after Ctrl-Space or a hangup", func(t *testing.T, y *typist) {
		y.keys.in = &pieces{[]string{"set k s ha\x00"}}
		half, err := io.ReadAll(&y.keys)
		require.NoError(t, err)
		assert.Equal(t, "set k s ha", string(half))
		y.types(string(half))
		require.Zero(t, y.kv.Len("temp"))
	})
}

// stored lists the table as hash_key,sort_key,value, with blanks between the records.
func (y *typist) stored() string {
	y.shown.Reset()
	y.types("scan -o csv --columns hash_key,sort_key,value --sort value")
	_, rows, _ := strings.Cut(y.shown.String(), "\n")
	return strings.Join(strings.Fields(rows), " ")
}

// The mutation "set a 1 60" is also a valid command, which writes to another hash key and under no
// condition. However the lines after check_and_mutate arrive, they must not be run as commands.
func TestPastedMutationsBelongToTheirCommand(t *testing.T) {
	const passes, fails = "check_and_mutate k -c s -t not_exist", "check_and_mutate k -c s -t exist"
	for name, tc := range map[string]struct {
		lines []string
		want  string
	}{
		"all in one paste":         {[]string{pasted(passes + "\nset a 1 60\nok")}, "k,a,1"},
		"on one line":              {[]string{passes + "; set a 1 60; ok"}, "k,a,1"},
		"the end is typed":         {[]string{pasted(passes + "\nset a 1 60"), "set b 2", "ok"}, "k,a,1 k,b,2"},
		"a command follows":        {[]string{pasted(passes + "\nset a 1 60\nok\nset x y 2")}, "k,a,1 x,y,2"},
		"the start is typed":       {[]string{passes, pasted("set a 1 60\nok\nset x y 2")}, "k,a,1 x,y,2"},
		"the check fails":          {[]string{pasted(fails + "\nset a 1 60"), "ok"}, ""},
		"aborted":                  {[]string{pasted(passes + "\nset a 1 60"), "abort"}, ""},
		"a mistake drops the rest": {[]string{pasted(passes + "\nset a\nset b 2 60\nok"), passes, "ok"}, ""},
	} {
		atPrompt(t, name, func(t *testing.T, y *typist) {
			y.types(tc.lines...)
			require.Equal(t, tc.want, y.stored())
		})
	}
}

// A confirmation is worth something only if it is given after the plan was shown.
func TestPasteDoesNotAnswerAConfirmation(t *testing.T) {
	atPrompt(t, "not even with the right name", func(t *testing.T, y *typist) {
		y.types(pasted("enable\ndrop temp\ntemp"), "no")
		require.Zero(t, y.kv.Count(frame.RPCDropApp))
	})
	atPrompt(t, "and goes on after the answer", func(t *testing.T, y *typist) {
		y.types(pasted("enable\ndrop temp\nuse next"), "temp")
		require.Equal(t, 1, y.kv.Count(frame.RPCDropApp))
		require.Equal(t, "next", y.s.Table)
	})
}
