package render

import "strings"

// scriptMarks are the Unicode spaces and joiners that occur in ordinary text, for example in Japanese names
// and Persian words.
const scriptMarks = "\u00a0\u1680\u180e\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a" +
	"\u200b\u200c\u200d\u202f\u205f\u2060\u3000"

// scriptMarksRestorer unescapes the characters in scriptMarks. It skips escaped backslashes, so that they are
// not mistaken for the start of another escape.
var scriptMarksRestorer = func() *strings.Replacer {
	pairs := []string{`\\`, `\\`}
	for _, r := range scriptMarks {
		pairs = append(pairs, string(appendHexEscapes(nil, []byte(string(r)))), string(r))
	}
	return strings.NewReplacer(pairs...)
}()

// safeProse is like SafeText, but leaves the characters in scriptMarks unescaped. It is used for the fields
// of documents.
func safeProse(text []byte) string {
	quoted := AppendQuoted(nil, text)
	if len(quoted) == len(text)+len(`""`) { // nothing was escaped
		return string(text)
	}
	return unquoter.Replace(scriptMarksRestorer.Replace(string(quoted[1 : len(quoted)-1])))
}
