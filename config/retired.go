package config

import (
	"encoding/base64"
	"errors"
	"iter"
	"reflect"
	"slices"
)

// retiredTag is the struct tag for a setting that no longer has any effect. Its value is the reason. Load
// still accepts such a setting, so that old files keep working, but Settings does not list it.
const retiredTag = "retired"

// retiredSetting describes a configuration field that is tagged with retiredTag.
type retiredSetting struct {
	key, reason string
	value       reflect.Value
}

func (c *Config) retired() iter.Seq[retiredSetting] {
	return func(yield func(retiredSetting) bool) {
		for section, values := range reflect.ValueOf(c).Elem().Fields() {
			if !section.IsExported() {
				continue
			}
			for field, value := range values.Fields() {
				key := section.Tag.Get("mapstructure") + "." + field.Tag.Get("mapstructure")
				if reason := field.Tag.Get(retiredTag); reason != "" && !yield(retiredSetting{key, reason, value}) {
					return
				}
			}
		}
	}
}

// accepted returns every setting that Load accepts, including retired ones, with its default value.
func accepted() []Setting {
	c := Default()
	all := c.Settings()
	for r := range c.retired() {
		all = append(all, Setting{Key: r.key, Value: plain(r.value.Interface())})
	}
	return all
}

func isRetired(key string) bool {
	return slices.ContainsFunc(slices.Collect(Default().retired()), func(r retiredSetting) bool { return r.key == key })
}

// Warnings returns the settings in c that are accepted but have no effect.
func (c *Config) Warnings() []Problem {
	var all []Problem
	for r := range c.retired() {
		if !r.value.IsZero() {
			all = append(all, Problem{Key: r.key, Text: "has no effect and can be removed: " + r.reason})
		}
	}
	if c.TLS.Mode == TLSOnly && c.TLS.Certs == "" {
		all = append(all, Problem{Key: "tls.mode",
			Text: "has no effect without tls.certs: this server does not encrypt traffic or check rights"})
	}
	return append(all, c.replacedByBudget()...)
}

// validateRetired rejects gossip.key. If the setting were ignored, traffic that the operator wants encrypted
// would be sent in plain text.
func (c *Config) validateRetired(p *Problems) {
	p.check(c.Gossip.Key == "", "gossip.key",
		"is no longer supported, so gossip would be unencrypted; remove it and set tls.certs, which encrypts all "+
			"traffic (see docs/operating/security.md)")
}

// KeyBytes decodes Key. It returns nil if Key is empty.
//
// Deprecated: servers read the gossip key from the TLS.Certs directory.
func (g Gossip) KeyBytes() ([]byte, error) {
	if g.Key == "" {
		return nil, nil
	}
	key, err := base64.StdEncoding.DecodeString(g.Key)
	if err != nil || !slices.Contains([]int{16, 24, 32}, len(key)) {
		return nil, errors.New("gossip.key must be 16, 24 or 32 bytes in base64")
	}
	return key, nil
}
