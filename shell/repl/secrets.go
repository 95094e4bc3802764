package repl

import "regexp"

// No pattern can recognise every password, especially one that is typed at the wrong prompt. Lines that the
// shell could not parse as a command are therefore never written to the history file. Lines that match the
// patterns below are also kept out of the session's in-memory history.
var (
	// secrets matches passwords, tokens and addresses with credentials. It applies to every line.
	secrets = regexp.MustCompile(
		`(?i)passw(or)?d|secret=|token=|--token\b|arion_[\w-]{43}|://[^/\s]+@|\w:[^/\s]+@[\w.-]+:\d`)
	// logins matches the words that introduce a password in other systems. It does not apply to valid commands,
	// where these words are ordinary keys.
	logins = regexp.MustCompile(
		`(?i)pas+w|pass\b|pwd|secret|\b(auth|login|identified|setuser|(create|alter).?user|user.?(add|create))\b`)
)
