package acl

import (
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/release"
)

// Rights is a set of things that one may do.
type Rights uint16

// The rights. Those from List on also exist on the whole cluster, which is the table "".
const (
	Read     Rights = 1 << iota // records
	Write                       // records
	Create                      // tables of a name, also by recalling or renaming one
	Drop                        // tables
	List                        // see tables and their figures; of the cluster: nodes, metrics, settings
	Metadata                    // change a table's settings, partitions and replicas
	Control                     // run the cluster: nodes, repair, remote commands
	Grant                       // users, roles and grants
	Script                      // run the Lua scripts of Redis's clients

	all = Script<<1 - 1
)

var rightNames = []string{"read", "write", "create", "drop", "list", "metadata", "control", "grant", "script"}

// ReleaseLevel is the level that a cluster needs for a change, since earlier builds reject rights that they do not know.
func (c Change) ReleaseLevel() (level int32) {
	named := c.Rights
	if c.Rules != nil {
		for _, role := range c.Rules.Roles {
			named |= role.Rights
		}
	}
	if named&Script != 0 {
		level = release.ScriptRight.Level()
	}
	for _, step := range c.Steps {
		level = max(level, step.ReleaseLevel())
	}
	return level
}

// String lists the names.
func (r Rights) String() string {
	var names []string
	for i, name := range rightNames {
		if r&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// ParseRights reads what String writes.
func ParseRights(text string) (r Rights, err error) {
	for _, name := range strings.Split(text, ",") {
		i := slices.Index(rightNames, strings.ToLower(strings.TrimSpace(name)))
		if i < 0 {
			return 0, fmt.Errorf("unknown right %q; the valid rights are %s", name, strings.Join(rightNames, ", "))
		}
		r |= 1 << i
	}
	return r, nil
}

// MarshalText implements encoding.TextMarshaler.
func (r Rights) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Rights) UnmarshalText(b []byte) (err error) {
	*r, err = ParseRights(string(b))
	return err
}

// BuiltIn are the roles that every cluster has.
var BuiltIn = map[string]Rights{
	"viewer":   List,
	"reader":   Read | List,
	"writer":   Read | Write | List,
	"owner":    Read | Write | Create | Drop | List | Metadata,
	"operator": List | Metadata | Control,
	"admin":    all,
}
