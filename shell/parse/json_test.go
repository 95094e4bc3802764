package parse

import (
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

// split shows the words of a text with | between them, and / between its commands.
func split(t *testing.T, text string) string {
	t.Helper()
	commands, err := Line(text)
	require.NoError(t, err, text)
	var lines []string
	for _, words := range commands {
		lines = append(lines, strings.Join(Texts(words), "|"))
	}
	return strings.Join(lines, "/")
}

func TestUnquotedJSONIsOneWord(t *testing.T) {
	for _, value := range []string{
		`{"a":1}`, `{"a": "it's; # \" } \/ \ud83d\ude00"}`, `["a", "b"]`, `[1, {"a": []}]`, `{ "a": 1 }`, `[1, 2]`,
		`[ ]`, "{\"a\":\n1}", "{\n  \"a\": 1\n}", "{\r\n\t\"a\" : 1\r\n}", "[\n\"a\"\n]", "[1,\n2]", `{"a":"${b}"}`,
	} {
		require.Equal(t, "set|k|s|"+value+"|60/ls", split(t, "set k s "+value+" 60; ls"))
	}
	require.Equal(t, `multi_set|k|a|{"n": 1}|b|["x"]`, split(t, `multi_set k a {"n": 1} b ["x"]`))
	commands, err := Line(`x --args=["a", 1] bin={"a": 1}`)
	require.NoError(t, err)
	quoted, err := Line(`x --args='["a", 1]' 'bin={"a": 1}'`)
	require.NoError(t, err)
	require.Equal(t, quoted, commands)
}

func TestBracketsStayOrdinaryWhereTheyAreValid(t *testing.T) {
	for text, want := range map[string]string{
		`set k s {`:                  `set|k|s|{`,
		`set k s {n:1}`:              `set|k|s|{n:1}`,
		`set k s {\"n\":1}`:          `set|k|s|{"n":1}`,
		`set k s [1, 2`:              `set|k|s|[1,|2`,
		`set k s [ "60" -q`:          `set|k|s|[|60|-q`,
		`set k [1, 2]`:               `set|k|[1,|2]`,
		`set --ttl 5 [1, 2] v`:       `set|--ttl|5|[1,|2]|v`,
		`multi_set k { "a": 1 }`:     `multi_set|k|{|a:|1|}`,
		"set k s [\ntable list":      `set|k|s|[/table|list`,
		"set k s {\n\"get\" k s":     `set|k|s|{/get|k|s`,
		"set k s [\n\"ls\"":          `set|k|s|[/ls`,
		"get [ \"two\n1 lines\"":     "get|[|two\n1 lines",
		`cc [::1]:34601; get {u}a b`: `cc|[::1]:34601/get|{u}a|b`,
	} {
		require.Equal(t, want, split(t, text))
	}
}

func TestRandomValidLinesAreNotReadAsJSON(t *testing.T) {
	parts := []string{"{", "}", "[", "]", `"a"`, `"`, "'", ":", ",", " ", " ", " ", "1", `\"`, "#", "a=", "--a="}
	random := seed.Rand(t)
	for range 20_000 {
		text := "multi_get "
		for range random.IntN(10) {
			text += parts[random.IntN(len(parts))]
		}
		want, err := (&scanner{text: text, ordinaryUntil: math.MaxInt}).command()
		if err == nil {
			got, err := Line(text)
			require.NoError(t, err, text)
			require.Equal(t, [][]Word{want}, got, text)
		}
	}
}

func TestMistakesInJSON(t *testing.T) {
	for _, value := range []string{`{"a":`, `[{"a":1}`, "{\n\"a\": 1,", `{ "a": 1,`} {
		_, err := Line("set k s " + value)
		require.ErrorIs(t, err, ErrIncomplete, value)
	}
	for _, marked := range []string{`{"a":1,^}`, `{^a:"b"}`, `{"a":1}^x`, `{"a":"b^}`, "{\"a\":1\n^ls", `{^'a':1}`} {
		marked = "set k s " + marked
		_, err := Line(strings.Replace(marked, "^", "", 1))
		var syntax *SyntaxError
		require.ErrorAs(t, err, &syntax, marked)
		require.Contains(t, syntax.Text, "not valid JSON")
		require.Equal(t, strings.Index(marked, "^"), syntax.At, marked)
	}
}

func TestVariableStaysWithinItsJSONString(t *testing.T) {
	variables := map[string]string{"v": "\",\"admin\":\"<\n\\", "bytes": "\xff"}
	commands, err := Expand(`set k s {"name": "${v}"}`, variables)
	require.NoError(t, err)
	var got map[string]string
	require.NoError(t, json.Unmarshal([]byte(commands[0][3].Text), &got))
	require.Equal(t, map[string]string{"name": variables["v"]}, got)
	for value, want := range map[string]string{`["${x}"]`: "no such", `["${bytes}"]`: "UTF-8", `["a",${v}]`: "JSON"} {
		_, err = Expand("set k s "+value, variables)
		require.ErrorContains(t, err, want)
	}
}
