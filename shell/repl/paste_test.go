package repl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestPastedControlCharactersAreText(t *testing.T) {
	const value = "a\tb\x15c\x00d\x1b[Ae\nf\ue00a"
	line := "set k s '" + value + "'"
	atPrompt(t, "and are stored", func(t *testing.T, y *typist) {
		y.types(line)
		got, _ := y.kv.Value("temp", []byte("k"), []byte("s"))
		require.Equal(t, value, string(got))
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
		"all in one paste":         {[]string{passes + "\nset a 1 60\nok"}, "k,a,1"},
		"on one line":              {[]string{passes + "; set a 1 60; ok"}, "k,a,1"},
		"the end is typed":         {[]string{passes + "\nset a 1 60", "set b 2", "ok"}, "k,a,1 k,b,2"},
		"a command follows":        {[]string{passes + "\nset a 1 60\nok\nset x y 2"}, "k,a,1 x,y,2"},
		"the start is typed":       {[]string{passes, "set a 1 60\nok\nset x y 2"}, "k,a,1 x,y,2"},
		"the check fails":          {[]string{fails + "\nset a 1 60", "ok"}, ""},
		"aborted":                  {[]string{passes + "\nset a 1 60", "abort"}, ""},
		"a mistake drops the rest": {[]string{passes + "\nset a\nset b 2 60\nok", passes, "ok"}, ""},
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
		y.types("enable\ndrop temp\ntemp", "no")
		require.Zero(t, y.kv.Count(frame.RPCDropApp))
	})
	atPrompt(t, "and goes on after the answer", func(t *testing.T, y *typist) {
		y.types("enable\ndrop temp\nuse next", "temp")
		require.Equal(t, 1, y.kv.Count(frame.RPCDropApp))
		require.Equal(t, "next", y.s.Table)
	})
}
