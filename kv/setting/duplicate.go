package setting

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/bins"
)

// Duplication says where changes of a table are sent.
type Duplication struct {
	// ID is drawn when it is made: one that is made again begins with a copy.
	ID uint64 `json:"id"`
	// Metas are the meta servers of the other cluster, and Table what the table is called there.
	Metas []string `json:"metas"`
	Table string   `json:"table"`
	// Certs is a directory on the servers that send, with the certificate of a client that the
	// other cluster knows; empty = plain connections.
	Certs  string `json:"certs,omitempty"`
	Paused bool   `json:"paused,omitempty"`
	// PegasusID, if not 0, says that the other cluster is one of Apache Pegasus, and under which id
	// its [duplication-group] lists this one.
	PegasusID int `json:"pegasus_id,omitempty"`
	// NoCopy leaves out the first copy: that Pegasus cluster has the records already.
	NoCopy bool `json:"no_copy,omitempty"`
	// Name is what Aerospike's clients call the destination, as a datacenter. It may be empty.
	Name string `json:"name,omitempty"`
	// Filter, unless it is empty, is an expression of Aerospike that a record must match to be sent. It needs a Name.
	Filter []byte `json:"filter,omitempty"`
	// RemovedFilter is a former Filter. It still applies to the writes made up to RemovedMS, in Unix milliseconds.
	RemovedFilter []byte `json:"removed_filter,omitempty"`
	RemovedMS     uint64 `json:"removed_ms,omitempty"`
	// Cluster is the id of the receiving cluster, and Into the number of the receiving table. If they are 0, each shard
	// stays with the cluster and table that it has reached first.
	Cluster int64  `json:"cluster,omitempty"`
	Into    uint64 `json:"into,omitempty"`
}

// SetFilter replaces the filter. An empty filter lets all writes after nowMS pass.
func (d *Duplication) SetFilter(filter []byte, nowMS uint64) {
	switch {
	case len(filter) > 0:
		d.RemovedFilter, d.RemovedMS = nil, 0
	case len(d.Filter) > 0:
		d.RemovedFilter, d.RemovedMS = d.Filter, nowMS
	}
	d.Filter = filter
}

// maxFilterBytes bounds a filter, which every server gets with the table's settings.
const maxFilterBytes = 16 << 10

var duplicationName = regexp.MustCompile(`^[\w.$-]{0,31}$`)

// checkFilter validates the name and the filter.
func (d Duplication) checkFilter() error {
	switch {
	case !duplicationName.MatchString(d.Name):
		return errors.New("a duplication name can have up to 31 letters, digits and the characters _.$-")
	case len(d.Filter) == 0:
		return nil
	case d.Name == "":
		return errors.New("a duplication with a filter needs a name")
	case len(d.Filter) > maxFilterBytes:
		return fmt.Errorf("a filter can be at most %d bytes long", maxFilterBytes)
	}
	if _, code := bins.NewFilter(d.Filter); code != bins.OK {
		return errors.New("the filter is not a valid boolean expression")
	}
	return nil
}

// maxPegasusID is the largest id of a cluster: Pegasus stores it in seven bits.
const maxPegasusID = 127

// ToPegasus reports whether the other cluster is one of Apache Pegasus.
func (d Duplication) ToPegasus() bool { return d.PegasusID != 0 }

// Supports says why a table of a model cannot be sent this way, or nil.
func (d Duplication) Supports(m Model) error {
	switch {
	case m == ModelOrdered:
		return errors.New("tables with the ordered model cannot be duplicated, because their versions, sequences and sessions " +
			"are only valid in one cluster; use backups with " + ArchiveChanges + " to protect against the loss of a site")
	case m == ModelBins && d.ToPegasus():
		return errors.New("only tables with the \"records\" data model can be duplicated to Apache Pegasus")
	case m != ModelBins && len(d.Filter) > 0:
		return errors.New("a duplication can only have a filter if the table uses the \"bins\" data model")
	}
	return nil
}

// maxDuplications bounds those of a table: each reads its changes.
const maxDuplications = 8

// DuplicationsText writes the setting.
func DuplicationsText(all []Duplication) string {
	b, _ := json.Marshal(all) // plain texts always encode
	return string(b)
}

// CheckDuplications returns why a list cannot be the setting, or nil.
func CheckDuplications(all []Duplication) error {
	if _, err := ParseDuplications(DuplicationsText(all)); err != nil {
		return err
	}
	return refuseSockets(all)
}

// refuseSockets keeps a setting from making the servers open a path. Whoever reaches a meta server's socket is root.
func refuseSockets(all []Duplication) error {
	for _, d := range all {
		// The client takes each element as a list with commas, and ignores the spaces around an address.
		for addr := range strings.SplitSeq(strings.Join(d.Metas, ","), ",") {
			if strings.HasPrefix(strings.TrimSpace(addr), "unix:") {
				return fmt.Errorf("a duplication cannot use the socket %q: specify the meta servers as HOST:PORT", addr)
			}
		}
	}
	return nil
}

// ParseDuplications reads the setting.
func ParseDuplications(text string) (all []Duplication, err error) {
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		return nil, errors.New("not a JSON list of duplications")
	}
	if len(all) > maxDuplications {
		return nil, fmt.Errorf("more than %d duplications; remove one with dup rm", maxDuplications)
	}
	for i, d := range all {
		if d.ID == 0 || d.Table == "" || len(d.Metas) == 0 || slices.Contains(d.Metas, "") {
			return nil, fmt.Errorf("duplication %d: id, metas and table are required", i)
		}
		if d.PegasusID < 0 || d.PegasusID > maxPegasusID || d.NoCopy && !d.ToPegasus() {
			return nil, fmt.Errorf("duplication %d: pegasus_id must be from 1 to %d, and no_copy requires it", i, maxPegasusID)
		}
		if slices.ContainsFunc(all[:i], func(o Duplication) bool { return o.ID == d.ID }) {
			return nil, fmt.Errorf("two duplications have the id %d", d.ID)
		}
		if d.Name != "" && slices.ContainsFunc(all[:i], func(o Duplication) bool { return o.Name == d.Name }) {
			return nil, fmt.Errorf("two duplications are called %q", d.Name)
		}
		if err := d.checkFilter(); err != nil {
			return nil, err
		}
	}
	return all, nil
}
