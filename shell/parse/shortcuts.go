package parse

import (
	"regexp"
	"strings"
)

// shortcuts maps psql's backslash commands to shell commands. A two-word map key takes precedence over a
// one-word key, and * as the second word matches any argument. No key is a valid escape sequence. Shortcuts are
// expanded during parsing, so that all later checks see the real command.
var shortcuts = map[string]string{
	`\q`: "exit", `\?`: "help", `\h`: "help", `\c`: "use",
	`\d`: "table list", `\dt`: "table list", `\l`: "table list", `\d *`: "table show", `\dt *`: "table show",
	`\di`: "index list", `\du`: "user list",
	`\i`: "source", `\e`: "edit", `\s`: "history", `\o`: "output_file",
	`\x`: "output vertical --toggle", `\x on`: "output vertical", `\x off`: "output table", `\x auto`: "output table",
}

var shortcutStart = regexp.MustCompile(`^(\\[a-z?]+)\+?([ \t]+([^\s;#-][^\s;]*))?`)

// shortcut reads a psql backslash command, if one comes next, and returns the words that it expands to.
func (s *scanner) shortcut() (words []Word) {
	match := shortcutStart.FindStringSubmatch(s.text[s.at:])
	if match == nil || shortcuts[match[1]] == "" || !s.endsWord(s.at+len(match[0])) {
		return nil
	}
	name, argument := match[1], match[3]
	length := len(match[0]) - len(match[2])
	switch {
	case argument != "" && shortcuts[name+" *"] != "":
		name += " *"
	case shortcuts[name+" "+argument] != "":
		name, length = name+" "+argument, len(match[0])
	}
	s.at += length
	for text := range strings.FieldsSeq(shortcuts[name]) {
		words = append(words, Word{Text: text})
	}
	return words
}
