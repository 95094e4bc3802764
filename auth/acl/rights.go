package acl

import (
	"fmt"
	"slices"
	"strings"
)

// Rights is a set of permissions.
type Rights uint16

// The individual rights. List, Metadata, Control, Grant and Script can also apply to the cluster itself, which
// is represented by the table name "".
const (
	Read     Rights = 1 << iota // read records
	Write                       // write records
	Create                      // create a table with a given name, including by recall or rename
	Drop                        // drop tables
	List                        // view tables and their statistics; on the cluster, view nodes, metrics and settings
	Metadata                    // change a table's settings, partitions and replicas
	Control                     // operate the cluster: nodes, repair and remote commands
	Grant                       // manage users, roles and grants
	Script                      // run Lua scripts from Redis clients

	all = Script<<1 - 1
)

var rightNames = []string{"read", "write", "create", "drop", "list", "metadata", "control", "grant", "script"}

// String returns the names of the rights, separated by commas.
func (r Rights) String() string {
	var names []string
	for i, name := range rightNames {
		if r&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// ParseRights parses a comma-separated list of rights, as returned by Rights.String.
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

// BuiltIn maps the names of the built-in roles, which exist in every cluster, to their rights.
var BuiltIn = map[string]Rights{
	"viewer":   List,
	"reader":   Read | List,
	"writer":   Read | Write | List,
	"owner":    Read | Write | Create | Drop | List | Metadata,
	"operator": List | Metadata | Control,
	"admin":    all,
}
