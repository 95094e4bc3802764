package config

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/go-viper/mapstructure/v2"
	"github.com/spf13/viper"
)

const envPrefix = "ARION"

// Load reads the settings of a server and validates them. path may be empty;
// its extension chooses the format (.toml, .yaml, .json). overrides maps keys
// such as "node.dir" to values and wins over everything else.
//
// An unknown key is an error wherever it is written: a typo that silently
// leaves the default in place is found only in production.
func Load(path string, overrides map[string]any) (*Config, error) {
	return LoadFor(Resources{}, path, overrides)
}

// LoadFor is Load for a server that may use r. The settings for memory and threads that are given
// nowhere are derived from r instead of taken from Default.
func LoadFor(r Resources, path string, overrides map[string]any) (*Config, error) {
	v := viper.New()
	// Only full names are bound: ARION_META belongs to the shell, and must not
	// be taken for the section meta.
	for _, s := range Default().Settings() {
		v.SetDefault(s.Key, s.Value)
		if err := v.BindEnv(s.Key, envName(s.Key)); err != nil {
			return nil, err
		}
	}
	if err := checkEnvNames(os.Environ()); err != nil {
		return nil, err
	}
	if path != "" {
		if err := readFile(v, path); err != nil {
			return nil, fmt.Errorf("config %s: %w", path, err)
		}
		if err := checkKeys(v.AllKeys(), path); err != nil {
			return nil, fmt.Errorf("config %s: %w", path, err)
		}
	}
	for key, value := range overrides {
		v.Set(key, value)
	}
	c := &Config{}
	if err := v.UnmarshalExact(c, viper.DecodeHook(decodeHook())); err != nil {
		return nil, fmt.Errorf("config %s: %w", cmp.Or(path, "(no file)"), mistyped(err, path, overrides))
	}
	given := func(key string) bool {
		_, overridden := overrides[key]
		return overridden || v.InConfig(key) || os.Getenv(envName(key)) != ""
	}
	c.noteReplaced(given)
	c.DivideMemory()
	c.fit(r, given)
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("config %s: %w", cmp.Or(path, "(no file)"), err)
	}
	return c, nil
}

// Setting is one key with its value in the form a file would hold it.
type Setting struct {
	Key   string
	Value any // string, bool, int or []string
}

// Settings lists every key of c in the order of the struct. Durations and
// sizes are text with units.
func (c *Config) Settings() []Setting {
	var all []Setting
	root := reflect.ValueOf(c).Elem()
	for i := range root.NumField() {
		if !root.Type().Field(i).IsExported() {
			continue
		}
		section := root.Type().Field(i).Tag.Get("mapstructure")
		values := root.Field(i)
		for j := range values.NumField() {
			key := section + "." + values.Type().Field(j).Tag.Get("mapstructure")
			all = append(all, Setting{Key: key, Value: plain(values.Field(j).Interface())})
		}
	}
	return all
}

// Effective is Settings for logs. No setting is a secret: those lie in files.
func (c *Config) Effective() map[string]any {
	shown := make(map[string]any)
	for _, s := range c.Settings() {
		shown[s.Key] = s.Value
	}
	return shown
}

func plain(value any) any {
	switch v := value.(type) {
	case time.Duration:
		return v.String()
	case Size:
		return v.String()
	case Paths:
		return v.List()
	}
	return value
}

// decodeHook converts text to durations, sizes and comma-separated lists, which is the only form in
// which the environment can give them. requireUnit must come first, while a number can still be
// told from parsed text.
func decodeHook() mapstructure.DecodeHookFunc {
	return mapstructure.ComposeDecodeHookFunc(
		requireUnit,
		decodePaths,
		mapstructure.StringToTimeDurationHookFunc(),
		mapstructure.TextUnmarshallerHookFunc(),
		mapstructure.StringToSliceHookFunc(","),
	)
}

// requireUnit refuses a bare number for a duration or a size, which would
// otherwise be taken as nanoseconds or bytes.
func requireUnit(from, to reflect.Type, data any) (any, error) {
	united := to == reflect.TypeFor[time.Duration]() || to == reflect.TypeFor[Size]()
	if united && from.Kind() != reflect.String && fmt.Sprint(data) != "0" { // each format has another type for numbers
		return nil, fmt.Errorf("%v needs a unit, for example \"100ms\" or \"64MB\"", data)
	}
	return data, nil
}

// checkEnvNames finds ARION_ variables that name no setting, although they start with a section or are spelt almost
// like a setting. Others with the prefix belong to tools and are left alone.
func checkEnvNames(environ []string) error {
	const maxTypos = 2
	known, sections := envNames()
	names := slices.Sorted(maps.Keys(known))
	var problems Problems
	for _, entry := range withoutServiceLinks(environ) {
		name, _, _ := strings.Cut(entry, "=")
		rest, ok := strings.CutPrefix(name, envPrefix+"_")
		// ARION_META alone is a setting of the shell, like ARION_TABLE.
		section, _, further := strings.Cut(rest, "_")
		if !ok || known[name] {
			continue
		}
		upper := strings.ToUpper(name)
		if _, edits := nearest(upper, names); further && sections[section] || edits <= maxTypos {
			text := "is not a setting; " + remedy(upper, names)
			problems = append(problems, Problem{Key: name, Text: text})
		}
	}
	slices.SortFunc(problems, func(a, b Problem) int { return strings.Compare(a.Key, b.Key) })
	return problems.orNil()
}

func envNames() (known, sections map[string]bool) {
	known, sections = make(map[string]bool), make(map[string]bool)
	for _, s := range Default().Settings() {
		upper := strings.ToUpper(s.Key)
		section, _, _ := strings.Cut(upper, ".")
		sections[section] = true
		known[envName(s.Key)] = true
	}
	return known, sections
}

func envName(key string) string {
	return envPrefix + "_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
}
