package script

import (
	"slices"
	"strings"
)

// translate rewrites Lua 5.1 source code so that it has the same meaning in Lua 5.4. Line numbers are
// preserved.
//
//   - Every numeral becomes a float, because 5.1 has no integers.
//   - a * b becomes a * __float ^ b, because lengths and indexes are still integers and could overflow. The
//     same applies to a % b.
//   - a .. b becomes a & __join << b, because 5.4 would format 5 as "5.0"; see lua51.lua.
//   - A backslash is removed if it does not start a valid 5.1 escape sequence.
//   - A variadic function gets the implicit table arg.
//
// Malformed code is copied unchanged, and the Lua compiler reports the error. The security of the sandbox
// does not depend on this translation.
func translate(source string) string {
	var tokens []string
	for rest := source; rest != ""; {
		n := tokenLen(rest)
		tokens, rest = append(tokens, rest[:n]), rest[n:]
	}
	declareArg(tokens)
	shieldComparisons(tokens)
	var out strings.Builder
	for i, token := range tokens {
		switch {
		case (token == "*" || token == "%") && !beginsWithNumeral(tokens[i+1:]):
			out.WriteString(token + " __float ^ ")
		case token == "..":
			out.WriteString(" & __join << ")
		case token[0] == '"' || token[0] == '\'':
			writeString(&out, token)
		case only(token, digits):
			out.WriteString(token + ".0")
		case len(token) > 2 && strings.EqualFold(token[:2], "0x") && only(token[2:], digits+"abcdefABCDEF"):
			out.WriteString(token + "p0")
		default:
			out.WriteString(token)
		}
	}
	return out.String()
}

func beginsWithNumeral(tokens []string) bool {
	i := slices.IndexFunc(tokens, func(token string) bool { return token != " " })
	return i >= 0 && span(tokens[i], digits) > 0
}

func declareArg(tokens []string) {
	if !slices.Contains(tokens, "arg") {
		return
	}
	inHead, variable := false, false
	for i, token := range tokens {
		switch token {
		case "function":
			inHead, variable = true, false
		case "...":
			variable = true
		case ")":
			if inHead && variable {
				tokens[i] = ") local arg = __pack(...);"
			}
			inHead = false
		}
	}
}

// shieldComparisons works around a bug in Lua before 5.4.8, which miscompiles t[a > b] if t is an upvalue. It
// wraps every index expression that contains a comparison in a temporary table.
func shieldComparisons(tokens []string) {
	const shield = "[({("
	var open []int
	for i, token := range tokens {
		switch last := len(open) - 1; {
		case token == "[":
			open = append(open, i)
		case last < 0:
		case token == "<" || token == ">" || token == "=":
			tokens[open[last]] = shield
		case token == "]":
			if tokens[open[last]] == shield {
				tokens[i] = ")})[1]]"
			}
			open = open[:last]
		}
	}
}

const (
	digits    = "0123456789"
	wordBytes = digits + "_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
)

// span returns the length of the longest prefix of s that consists only of bytes in set.
func span(s, set string) (n int) {
	for n < len(s) && strings.IndexByte(set, s[n]) >= 0 {
		n++
	}
	return n
}

func only(s, set string) bool { return span(s, set) == len(s) }

// tokenLen returns the length of the comment, string, numeral, name or run of dots at the start of s. For
// anything else it returns 1.
func tokenLen(s string) int {
	switch {
	case strings.HasPrefix(s, "--"):
		if n := longStringLen(s[2:]); n > 0 {
			return 2 + n
		}
		if n := strings.IndexAny(s, "\r\n"); n >= 0 {
			return n
		}
		return len(s)
	case s[0] == '"' || s[0] == '\'':
		return stringLen(s)
	case s[0] == '[':
		return max(longStringLen(s), 1)
	case strings.HasPrefix(s, "..."):
		return 3
	case strings.HasPrefix(s, ".."):
		return 2
	case span(strings.TrimPrefix(s, "."), digits) > 0:
		n := span(s, digits+".")
		if len(s) > n+1 && (s[n] == 'e' || s[n] == 'E') && (s[n+1] == '+' || s[n+1] == '-') {
			n += 2
		}
		return n + span(s[n:], wordBytes)
	}
	return max(span(s, wordBytes), 1)
}

// longStringLen returns the length of the Lua long string, such as [[text]], at the start of s. It returns 0
// if there is none.
func longStringLen(s string) int {
	if !strings.HasPrefix(s, "[") {
		return 0
	}
	level := span(s[1:], "=")
	if !strings.HasPrefix(s[1+level:], "[") {
		return 0
	}
	_, after, _ := strings.Cut(s, "]"+s[1:1+level]+"]")
	return len(s) - len(after)
}

func stringLen(s string) int {
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case s[0]:
			return i + 1
		}
	}
	return len(s)
}

func writeString(out *strings.Builder, literal string) {
	for i := 0; i < len(literal); i++ {
		if literal[i] == '\\' && i+1 < len(literal) {
			if i++; span(literal[i:i+1], digits+"abfnrtv\\\"'\r\n") > 0 {
				out.WriteByte('\\')
			}
		}
		out.WriteByte(literal[i])
	}
}
