package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/hbollon/go-edlib"
)

// Suggestion is the advice for a verb that does not exist.
func Suggestion(words []string) string {
	name := words[0]
	if advice := AdviceFor(name); advice != "" {
		return advice
	}
	if strings.HasPrefix(name, "--") {
		return "flags must follow their command; a comment starts with #, or with -- and a space"
	}
	if below := Under(name); len(below) > 0 {
		return name + " needs a verb: " + strings.Join(below, ", ")
	}
	for _, names := range [][]string{Names(), slices.Sorted(maps.Keys(nouns))} {
		if near := Nearest(words, names); len(near) > 0 {
			return "did you mean: " + strings.Join(near, ", ")
		}
	}
	return "help lists the commands"
}

// Under lists the verbs of a noun.
func Under(noun string) []string {
	if below := continuations(registry.names, []string{noun}); len(below) > 0 {
		return below
	}
	return continuations(Names(), []string{strings.ReplaceAll(noun, "-", "_")}) // table-env
}

// mostSuggestions keeps the advice on one line.
const mostSuggestions = 4

// Nearest gives the names that are a slip or two away from what was typed, the closest
// first, then those that begin with it.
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

// EditDistance counts the typing mistakes between two words.
func EditDistance(a, b string) int { return edlib.OSADamerauLevenshteinDistance(a, b) }
