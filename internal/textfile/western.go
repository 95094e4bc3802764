package textfile

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// Almost any byte sequence is valid Windows-1252, so this file checks whether the bytes are plausible as
// Western European text. In such text, non-ASCII bytes occur singly or in short runs, whereas in other
// scripts they form whole words.

const (
	// longestRun is the maximum length of a run of non-ASCII bytes that may contain arbitrary characters.
	longestRun = 3
	// closingMarks are the characters that can directly follow the last letter of a word.
	closingMarks = "…‘’“”–—«»‹›®™\u00a0"
	symbols      = closingMarks + "€£¥¢§°©„‚•·¿¡²³½¼¾±"
)

// alphabets lists sets of Western European letters. A long run of non-ASCII bytes is accepted as Windows-1252
// only if all its letters are in one set. The sets are deliberately small, because other encodings use the same
// bytes for Cyrillic and Greek words.
var alphabets = []string{"äöüßæøåé", "áéíóúüñ", "áéíóúýþæöð", "éèêëç"}

// isWestern reports whether text is plausible as Windows-1252. The strict argument is true once the file has
// contained other non-ASCII text. In strict mode, a short run of non-ASCII bytes is accepted only as part of a
// word with ASCII letters.
func isWestern(text []byte, strict bool) bool {
	if hasUTF8(text) {
		return false
	}
	for from := 0; from < len(text); from++ {
		to := from
		for to < len(text) && text[to] >= utf8.RuneSelf {
			to++
		}
		run := text[from:to]
		short := len(run) <= longestRun && !slices.ContainsFunc(run, func(b byte) bool { return decode(b) == utf8.RuneError })
		if short && strict {
			inWord := from > 0 && isLetter(text[from-1]) || to < len(text) && isLetter(text[to])
			short = inWord && !slices.ContainsFunc(run, func(b byte) bool { return !isLetter(b) })
		}
		if !short && !slices.ContainsFunc(alphabets, func(letters string) bool { return consistsOf(run, letters) }) {
			return false
		}
		from = to
	}
	return true
}

// hasUTF8 reports whether the text contains a non-ASCII UTF-8 character. In Windows-1252, the last letter of a
// word and a following punctuation mark can happen to form a valid UTF-8 sequence, as in „Gruß“. hasUTF8 ignores
// such sequences.
func hasUTF8(text []byte) bool {
	const lastLatinLead, punctuationLead = 0xc5, 0xe2
	for i, b := range text {
		_, size := utf8.DecodeRune(text[i:])
		if size == 1 {
			continue
		}
		marks := !slices.ContainsFunc(text[i+1:i+size], func(b byte) bool { return !strings.ContainsRune(closingMarks, decode(b)) })
		if !marks || i == 0 || !isLetter(text[i-1]) || b <= lastLatinLead || b == punctuationLead {
			return true
		}
	}
	return false
}

func consistsOf(run []byte, letters string) bool {
	return !slices.ContainsFunc(run, func(b byte) bool {
		return !strings.ContainsRune(letters, unicode.ToLower(decode(b))) && !strings.ContainsRune(symbols, decode(b))
	})
}

// isLetter reports whether b is an ASCII letter or an accented letter from À upwards.
func isLetter(b byte) bool { return (b < utf8.RuneSelf || b >= 'À') && unicode.IsLetter(rune(b)) }

func decode(b byte) rune { return charmap.Windows1252.DecodeByte(b) }
