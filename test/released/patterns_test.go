package released

import (
	"encoding/base64"
	"fmt"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
)

const (
	// onlyLetters removes what is not a word character. Up to level 13 that includes all letters outside ASCII.
	onlyLetters = `$.name.regexReplace(pattern: /\W/g, replace: '')`
	// letterCount is the expression of the indexes letters13 and letters14 of the table names.
	letterCount = onlyLetters + ".strlen()"
)

// textExpression encodes the expression [128, text].
func textExpression(text string) []byte {
	return append([]byte{0x92, 0xcc, 0x80, 0xc4, byte(len(text))}, text...)
}

func (s *site) createLetterIndex(c *client.Client, name string) {
	expression := base64.StdEncoding.EncodeToString(textExpression(letterCount))
	command := "sindex-create:ns=names;set=people;type=numeric;indexname=" + name + ";exp=" + expression
	require.Equal(s.t, "ok", s.info(c, command))
}

// putName writes a name, and lets the servers compute its letters.
func (s *site) putName(c *client.Client, key, name string) {
	letters := append(append([]byte{0x92}, textExpression(onlyLetters)...), 0)
	_, err := s.bins(c, "names").Operate(s.t.Context(), client.BinName("people", key), []bins.Op{
		{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "name", Value: []byte(name)},
		{Code: bins.OpExpWrite, Particle: bins.ParticleBytes, Name: "letters", Value: letters},
	}, client.BinWrite{})
	require.NoError(s.t, err)
}

func (s *site) lettersOf(c *client.Client, key string) string {
	name := client.BinName("people", key)
	got, err := s.bins(c, "names").Get(s.t.Context(), name.Set, name.Digest)
	require.NoError(s.t, err)
	require.Len(s.t, got.Bins, 2)
	require.Equal(s.t, "letters", got.Bins[1].Name)
	return string(got.Bins[1].Value)
}

// requireLetters checks the letters that were stored for a key, and the counts under which the indexes find it.
func (s *site) requireLetters(c *client.Client, key, letters string, count13, count14 uint64) {
	name := client.BinName("people", key)
	require.Equal(s.t, letters, s.lettersOf(c, key))
	for index, count := range map[string]uint64{"letters13": count13, "letters14": count14} {
		require.Equal(s.t, []string{fmt.Sprintf("%x", name.Digest)}, s.byIndex("names", index, "", count, count), index)
	}
}

// writePatterns reports whether the build has the patterns of level 14. It stores an index under the rules of that
// level, the same index as level 13 would have stored it, and a write.
func (s *site) writePatterns(c *client.Client) bool {
	if !release.OriginalResults.In(int32(s.level())) {
		return false
	}
	s.shell("create names --model bins")
	s.createLetterIndex(c, "letters14")
	table, err := admin.New(c).GetTable(s.t.Context(), "names")
	require.NoError(s.t, err)
	values, err := setting.Parse(table.Envs)
	require.NoError(s.t, err)
	older := values.Indexes[0]
	older.Name, older.Corrected = "letters13", false
	both := map[string]string{setting.IndexesName: setting.IndexesText(append(values.Indexes, older))}
	require.NoError(s.t, admin.New(c).SetEnvs(s.t.Context(), "names", both))
	s.putName(c, "city", "São Paulo!")
	s.eventually("both indexes to be known", func() error {
		if s.info(c, "sindex-exists:ns=names;indexname=letters13") != "true" {
			return errDifferent
		}
		return nil
	})
	s.requireLetters(c, "city", "SãoPaulo", 7, 8)
	return true
}

func (s *site) checkPatterns(c *client.Client) {
	s.requireLetters(c, "city", "SãoPaulo", 7, 8)
	s.putName(c, "city", "Zürich")
	s.requireLetters(c, "city", "Zürich", 5, 6)
}
