package redis

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"
)

// Some client libraries swallow the error from a command that Arion does not support. A rate limiter built on
// such a command would then silently allow everything. Unsupported commands are therefore reported to the
// operator by name.

const (
	// maxUnknownNames is the maximum number of distinct pairs of table and command name that a server reports
	// at a time.
	maxUnknownNames = 100
	// maxUnknownOfScript is the maximum number of unsupported command names that are reported for one run of a
	// script.
	maxUnknownOfScript = 8
	// otherCommands is the label for commands beyond maxUnknownNames, and for words that do not look like a
	// command name.
	otherCommands = "other"
)

// probes lists the commands that clients and monitoring tools send to detect a server's features. They expect
// an error, so these commands are not reported.
var probes = []string{
	"CLIENT CAPA", "CLIENT MAINT_NOTIFICATIONS", "CLUSTER", "COMMAND DOCS", "LATENCY", "MODULE", "SENTINEL", "SLOWLOG",
}

// commandName matches words that look like a Redis command name. It allows no digits, which keeps most
// passwords and tokens out of the log and the metrics if someone types one instead of a command.
var commandName = regexp.MustCompile(`^[A-Za-z][A-Za-z._-]{0,31}$`)

// reportedName returns the name under which a command, or a command and its subcommand, is reported.
func reportedName(words ...[]byte) string {
	if slices.ContainsFunc(words, func(word []byte) bool { return !commandName.Match(word) }) {
		return otherCommands
	}
	return strings.ToUpper(string(bytes.Join(words, []byte(" "))))
}

// noteIfUnknown reports the command in args if it, or its subcommand, is not supported. c is nil if the
// command itself is unknown.
func (s *session) noteIfUnknown(c *command, args [][]byte) {
	if c == nil {
		s.noteUnknown(reportedName(args[0]), "")
	} else if c.subcommands != nil && len(args) > 1 {
		if _, known := option(c.subcommands, args[1]); !known {
			s.noteUnknown(reportedName(args[:2]...), "")
		}
	}
}

// noteUnknown counts and logs an unsupported command. script is the digest of the script that called it, if
// any.
func (s *session) noteUnknown(name, script string) {
	if slices.Contains(probes, name) || (script == "" && s.unproven()) {
		return
	}
	table := "" // stays empty if no table has this database number
	if t, err := s.selectedTable(); err == nil {
		table = t.Name
	}
	name = s.front.incidents.countUnknown(table, name)
	log := s.front.o.Log.WithFields(logrus.Fields{"remote": s.peer, "database": s.database, "command": name})
	if script != "" {
		log = log.WithField("script", script)
	}
	s.front.throttle.Log(log, logrus.WarnLevel, "unknown "+name, "unsupported command from a Redis client")
}

// rememberUnknown records an unsupported command that the script called. It is reported only after the
// script's final run, because a script may be retried.
func (e *eval) rememberUnknown(name string) {
	if len(e.unknown) < maxUnknownOfScript && !slices.Contains(e.unknown, name) {
		e.unknown = append(e.unknown, name)
	}
}
