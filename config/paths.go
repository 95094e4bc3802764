package config

import (
	"errors"
	"reflect"
	"strings"
)

// Paths is a list of paths. Unlike a slice, it is comparable, so the configuration sections that contain it
// are comparable too. The zero value is the empty list.
type Paths struct {
	joined string // each path is followed by pathEnd
}

// pathEnd terminates each path. NUL is the only byte that cannot occur in a path.
const pathEnd = "\x00"

// PathsOf returns a Paths that contains the given paths.
func PathsOf(paths ...string) Paths {
	if len(paths) == 0 {
		return Paths{}
	}
	return Paths{strings.Join(paths, pathEnd) + pathEnd}
}

// List returns the paths in a new slice.
func (p Paths) List() []string {
	list := strings.Split(p.joined, pathEnd)
	return list[:len(list)-1]
}

var errNoPaths = errors.New("must be a list of strings")

// decodePaths is a decode hook that converts a list, or a comma-separated string from the environment, into
// Paths.
func decodePaths(_, to reflect.Type, data any) (any, error) {
	if to != reflect.TypeFor[Paths]() {
		return data, nil
	}
	switch v := data.(type) {
	case Paths:
		return v, nil
	case []string:
		return PathsOf(v...), nil
	case string:
		if v == "" {
			return Paths{}, nil
		}
		return PathsOf(strings.Split(v, ",")...), nil
	case []any:
		list := make([]string, len(v))
		for i, entry := range v {
			var isText bool
			if list[i], isText = entry.(string); !isText {
				return nil, errNoPaths
			}
		}
		return PathsOf(list...), nil
	}
	return nil, errNoPaths
}
