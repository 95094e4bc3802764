package parse

import (
	"regexp"
	"strings"
)

// shortcuts has the backslash commands of psql. An entry with a second word takes precedence, and * is any argument.
// None of them is a valid escape. They are spelled out here, so that every later check sees the real command.
var shortcuts = map[string]string{
	`\q`: "exit", `\?`: "help", `\h`: "help", `\c`: "use",
	`\d`: "table list", `\dt`: "table list", `\l`: "table list", `\d *`: "table show", `\dt *`: "table show",
	`\di`: "index list", `\du`: "user list",
	`\i`: "source", `\e`: "edit", `\s`: "history", `\o`: "output_file",
	`\x`: "output vertical --toggle", `\x on`: "output vertical", `\x off`: "output table", `\x auto`: "output table",
}

var shortcutStart = regexp.MustCompile(`^(\\[a-z?]+)\+?([ \t]+([^\s;#-][^\s;]*))?`)

// shortcut reads a backslash command, if there is one, and returns the words for which it stands.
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
