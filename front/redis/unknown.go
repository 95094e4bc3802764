package redis

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"
)

// Some libraries swallow the error of a command that Arion lacks, so that a rate limit lets everything through. Such
// commands are therefore incidents, which are reported by name.

const (
	// maxUnknownNames bounds the pairs of table and name that a server reports at a time.
	maxUnknownNames = 100
	// maxUnknownOfScript bounds the names that one run of a script reports.
	maxUnknownOfScript = 8
	// otherCommands stands for further names, and for words that cannot be the name of a command.
	otherCommands = "other"
)

// probes are the commands with which clients and monitors find out what a server has. They expect an error.
var probes = []string{
	"CLIENT CAPA", "CLIENT MAINT_NOTIFICATIONS", "CLUSTER", "COMMAND DOCS", "LATENCY", "MODULE", "SENTINEL", "SLOWLOG",
}

// commandName has no digits, like the names of Redis's commands. That keeps most passwords and tokens out of the log
// and the metrics, if somebody types one in place of a command.
var commandName = regexp.MustCompile(`^[A-Za-z][A-Za-z._-]{0,31}$`)

// reportedName returns the name under which a command, or a command and its subcommand, is reported.
func reportedName(words ...[]byte) string {
	if slices.ContainsFunc(words, func(word []byte) bool { return !commandName.Match(word) }) {
		return otherCommands
	}
	return strings.ToUpper(string(bytes.Join(words, []byte(" "))))
}

// noteIfUnknown reports a command that Arion lacks, or whose subcommand it lacks. c is nil in the first case.
func (s *session) noteIfUnknown(c *command, args [][]byte) {
	if c == nil {
		s.noteUnknown(reportedName(args[0]), "")
	} else if c.subcommands != nil && len(args) > 1 {
		if _, known := option(c.subcommands, args[1]); !known {
			s.noteUnknown(reportedName(args[:2]...), "")
		}
	}
}

// noteUnknown counts and logs an unknown command. script is the digest of the script that has called it, if any.
func (s *session) noteUnknown(name, script string) {
	if slices.Contains(probes, name) || (script == "" && s.unproven()) {
		return
	}
	table := "" // if the database has none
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

// rememberUnknown keeps a name until the outcome of the script, which may run several times.
func (e *eval) rememberUnknown(name string) {
	if len(e.unknown) < maxUnknownOfScript && !slices.Contains(e.unknown, name) {
		e.unknown = append(e.unknown, name)
	}
}
