package config

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/go-viper/mapstructure/v2"
	"github.com/hbollon/go-edlib"
	"github.com/pelletier/go-toml/v2"

	"github.com/arionkv/arion/internal/textfile"
)

// located adds the line and the setting to a syntax error in a TOML file. Other errors, and those
// of other formats, are returned as they are.
func located(err error, path string) error {
	keys := keysByLine(path)
	first := map[string]int{} // what stands there twice is told better than by the parser
	for i, k := range keys {
		if k.name != "" && first[k.name] > 0 {
			return fmt.Errorf("line %d: %s is already set in line %d", i+1, k.name, first[k.name])
		}
		first[k.name] = i + 1
	}
	var at *toml.DecodeError
	if errors.As(err, &at) {
		line, column := at.Position()
		if line < 1 || line > len(keys) || keys[line-1].name == "" {
			return fmt.Errorf("line %d, column %d: %w", line, column, at)
		}
		hint := ""
		if !strings.ContainsAny(keys[line-1].value, `"'`) {
			hint = "; strings, addresses, durations and sizes must be quoted"
		}
		return fmt.Errorf("line %d, column %d: %s: %w%s", line, column, keys[line-1].name, at, hint)
	}
	return err
}

// mistyped rewrites the decoder's error, which speaks of Go types, as Problems: for each setting,
// where its value came from and what kind of value it takes.
func mistyped(err error, path string, overrides map[string]any) error {
	var problems Problems
	for _, e := range decodeErrors(err) {
		where := origin(e.Name(), path, overrides)
		text := strings.TrimPrefix(where+": "+e.Unwrap().Error(), ": ")
		var unparsed *mapstructure.ParseError
		var unlike *mapstructure.UnconvertibleTypeError
		switch {
		case errors.As(e, &unparsed):
			text = strings.TrimSpace(where + " must be " + kindOf(unparsed.Expected))
		case errors.As(e, &unlike):
			text = strings.TrimSpace(where + " must be " + kindOf(unlike.Expected))
		}
		problems = append(problems, Problem{Key: e.Name(), Text: text})
	}
	if len(problems) == 0 {
		return err
	}
	return problems
}

// decodeErrors finds the errors of single settings among what was joined.
func decodeErrors(err error) []*mapstructure.DecodeError {
	switch e := err.(type) {
	case *mapstructure.DecodeError:
		return []*mapstructure.DecodeError{e}
	case interface{ Unwrap() []error }:
		var all []*mapstructure.DecodeError
		for _, one := range e.Unwrap() {
			all = append(all, decodeErrors(one)...)
		}
		return all
	case interface{ Unwrap() error }:
		return decodeErrors(e.Unwrap())
	}
	return nil
}

func kindOf(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int, reflect.Int64:
		return "a whole number"
	case reflect.Slice:
		return "a list of strings"
	}
	return "a quoted string"
}

// origin describes where the value of key was given, following the precedence of Load. It is empty
// for an override, and if the line cannot be found.
func origin(key, path string, overrides map[string]any) string {
	if _, set := overrides[key]; set {
		return ""
	}
	if os.Getenv(envName(key)) != "" {
		return "from " + envName(key)
	}
	if line := lineOf(path, key); line > 0 {
		return fmt.Sprintf("in line %d", line)
	}
	return ""
}

// checkKeys reports what a file sets and no server knows, each with its line and
// the setting that was probably meant.
func checkKeys(keys []string, path string) error {
	var known []string
	for _, s := range Default().Settings() {
		known = append(known, s.Key)
	}
	slices.Sort(keys)
	var problems Problems
	for _, key := range keys {
		if slices.Contains(known, key) {
			continue
		}
		text := "is not a setting"
		if line := lineOf(path, key); line > 0 {
			text = fmt.Sprintf("in line %d is not a setting", line)
		}
		problems = append(problems, Problem{Key: key, Text: text + "; " + remedy(key, known)})
	}
	return problems.orNil()
}

// remedy suggests the known name with the smallest edit distance to key, counting two swapped letters as one edit, or
// removing the key if no name is close. The first wins a tie, so known must be in a fixed order.
func remedy(key string, known []string) string {
	const maxEdits = 4
	name, edits := nearest(key, known)
	if edits > maxEdits {
		return "remove it, or look up the name in docs/reference/settings.md"
	}
	return "did you mean " + name + "?"
}

// nearest returns the first of the known names that key differs least from, and the number of edits between them.
func nearest(key string, known []string) (name string, edits int) {
	distance := func(name string) int { return edlib.OSADamerauLevenshteinDistance(key, name) }
	name = slices.MinFunc(known, func(a, b string) int { return distance(a) - distance(b) })
	return name, distance(name)
}

// lineOf finds where a TOML file sets a key, 0 = not found.
func lineOf(path, key string) int {
	return 1 + slices.IndexFunc(keysByLine(path), func(l keyLine) bool { return l.name == key })
}

// keyLine is a line of a TOML file: "rpc.listen" and its value, "[rpc]", or nothing.
type keyLine struct{ name, value string }

// keysByLine reads the plain forms only: the parser that knows all of them does not
// tell lines.
func keysByLine(path string) []keyLine {
	text, err := fileText(path)
	if err != nil || textfile.Ending(path) != ".toml" {
		return nil
	}
	section := ""
	lines := strings.Split(string(text), "\n")
	keys := make([]keyLine, len(lines))
	for i, line := range lines {
		line = strings.TrimSpace(line)
		name, value, sets := strings.Cut(line, "=")
		switch {
		case strings.HasPrefix(line, "["):
			name, _, closed := strings.Cut(line[1:], "]")
			section = strings.ToLower(strings.TrimSpace(name))
			if closed {
				keys[i].name = "[" + section + "]"
			}
			section += "."
		case sets && !strings.HasPrefix(line, "#"):
			keys[i] = keyLine{section + strings.ToLower(strings.TrimSpace(name)), value}
		}
	}
	return keys
}
