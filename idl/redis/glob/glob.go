// Package glob matches the glob patterns of the Redis commands SCAN and KEYS.
package glob

// Match reports whether s matches a pattern, which may contain *, ?, [a-z], [^a-z] and the escape character
// \. After a mismatch, Match backtracks only to the last *, so its running time is at most proportional to
// the product of the two lengths.
func Match(pattern, s []byte) bool {
	var afterStar, retry []byte
	starred := false
	for len(s) > 0 {
		if len(pattern) > 0 && pattern[0] == '*' {
			pattern = pattern[1:]
			afterStar, retry, starred = pattern, s, true
			continue
		}
		if rest, ok := matchByte(pattern, s[0]); ok {
			pattern, s = rest, s[1:]
			continue
		}
		if !starred {
			return false
		}
		retry = retry[1:]
		pattern, s = afterStar, retry
	}
	for len(pattern) > 0 && pattern[0] == '*' {
		pattern = pattern[1:]
	}
	return len(pattern) == 0
}

// matchByte reports whether c matches the first element of a pattern, and returns the rest of the pattern.
func matchByte(pattern []byte, c byte) (rest []byte, ok bool) {
	switch {
	case len(pattern) == 0:
		return nil, false
	case pattern[0] == '?':
		return pattern[1:], true
	case pattern[0] == '[':
		return matchClass(pattern[1:], c)
	case pattern[0] == '\\' && len(pattern) > 1:
		return pattern[2:], pattern[1] == c
	}
	return pattern[1:], pattern[0] == c
}

// matchClass is like matchByte for a character class, where p starts after the opening bracket. The end of
// the pattern also terminates the class.
func matchClass(p []byte, c byte) (rest []byte, ok bool) {
	negated := len(p) > 0 && p[0] == '^'
	if negated {
		p = p[1:]
	}
	for len(p) > 0 && p[0] != ']' {
		switch {
		case p[0] == '\\' && len(p) > 1:
			ok, p = ok || p[1] == c, p[2:]
		case len(p) > 2 && p[1] == '-':
			ok, p = ok || min(p[0], p[2]) <= c && c <= max(p[0], p[2]), p[3:]
		default:
			ok, p = ok || p[0] == c, p[1:]
		}
	}
	return p[min(1, len(p)):], ok != negated
}
