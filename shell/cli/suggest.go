package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/hbollon/go-edlib"
)

// Suggestion returns the advice for an unknown command.
func Suggestion(words []string) string {
	name := words[0]
	if advice := AdviceFor(name); advice != "" {
		return advice
	}
	if strings.HasPrefix(name, "--") {
		return "flags must follow their command; a comment starts with #, or with -- and a space"
	}
	if below := Under(name); len(below) > 0 {
		// A word such as describe is an alias of table show, but only without the noun.
		if meant := Name(words[1:]); strings.HasPrefix(meant, name+" ") {
			return "did you mean: " + meant
		}
		return name + " needs a verb: " + strings.Join(below, ", ")
	}
	for _, names := range [][]string{Names(), slices.Sorted(maps.Keys(nouns))} {
		if near := Nearest(words, names); len(near) > 0 {
			return "did you mean: " + strings.Join(near, ", ")
		}
	}
	return "help lists the commands"
}

// Under returns the words that can follow noun in a command name, such as "list" and "create" for "table".
func Under(noun string) []string {
	if below := continuations(registry.names, []string{noun}); len(below) > 0 {
		return below
	}
	// also accept spellings such as table-env
	return continuations(Names(), []string{strings.ReplaceAll(noun, "-", "_")})
}

// mostSuggestions is the maximum number of suggestions, which keeps the advice on one line.
const mostSuggestions = 4

// Nearest returns the names that are within one or two typos of the typed words, closest first, and the names
// that start with those words.
func Nearest(words, names []string) []string {
	type candidate struct {
		name     string
		distance int
	}
	var found []candidate
	for _, name := range names {
		typed := strings.Join(words[:min(len(words), 1+strings.Count(name, " "))], " ")
		d := EditDistance(typed, name)
		if d > 2 && len(typed) > 1 && strings.HasPrefix(name, typed) {
			d = 2
		}
		if d <= min(2, max(1, len(typed)/2)) {
			found = append(found, candidate{name, d})
		}
	}
	slices.SortStableFunc(found, func(a, b candidate) int { return a.distance - b.distance })
	var near []string
	for _, c := range found[:min(len(found), mostSuggestions)] {
		near = append(near, c.name)
	}
	return near
}

// EditDistance returns the number of insertions, deletions, substitutions and transpositions that turn a into
// b.
func EditDistance(a, b string) int { return edlib.OSADamerauLevenshteinDistance(a, b) }
