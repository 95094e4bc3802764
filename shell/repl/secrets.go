package repl

import "regexp"

// No pattern knows every password, least of all one that is typed at the wrong prompt. So a line that the shell has
// not understood never reaches the history file. These patterns keep lines from the session's history as well.
var (
	// secrets finds passwords, tokens, and addresses with credentials in any line.
	secrets = regexp.MustCompile(
		`(?i)passw(or)?d|secret=|token=|--token\b|arion_[\w-]{43}|://[^/\s]+@|\w:[^/\s]+@[\w.-]+:\d`)
	// logins finds the words with which other systems take a password. In a valid command they are ordinary keys.
	logins = regexp.MustCompile(
		`(?i)pas+w|pass\b|pwd|secret|\b(auth|login|identified|setuser|(create|alter).?user|user.?(add|create))\b`)
)
