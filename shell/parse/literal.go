package parse

import "slices"

// LiteralMarker is the argument that makes the shell take all later arguments literally, rather than as flags or
// as encodings such as hex:41. At Arion's prompt, quotes have this effect. The marker is needed on the system
// command line, where the system shell removes quotes before Arion sees them.
const LiteralMarker = "--literal"

// CutLiteral splits arguments at the first LiteralMarker. It returns those before it unchanged, and
// those after it as literal words. found is false if there is no marker.
func CutLiteral(args []string) (before []string, after []Word, found bool) {
	at := slices.Index(args, LiteralMarker)
	if at < 0 {
		return args, nil, false
	}
	for _, arg := range args[at+1:] {
		after = append(after, Word{Text: arg, Literal: true})
	}
	return args[:at], after, true
}
