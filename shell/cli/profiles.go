package cli

import (
	"errors"
	"strconv"
	"strings"

	"github.com/arionkv/arion/internal/duration"
	"github.com/arionkv/arion/shell/profile"
)

// SavedProfile returns the saved profile of that name. An unknown name is a usage error.
func (c *Run) SavedProfile(name string) (*profile.Profile, error) {
	if name == "" { // the profile store would treat "" as the current profile
		return nil, Usagef("the name of the context is empty; ctx list shows them")
	}
	p, err := c.Session.Profiles.Get(name)
	if errors.Is(err, profile.ErrUnknown) {
		return nil, Usagef(err.Error() + "; ctx list shows them")
	}
	if errors.Is(err, profile.ErrFormerTLS) {
		return nil, Usagef(err.Error())
	}
	return p, err
}

// Adopt switches the session to the cluster of profile p. It discards the state that applied to the previous
// cluster: the connections, the password or token, and the effect of the "enable" command. Session.Yes is
// unchanged.
func (s *Session) Adopt(p *profile.Profile) {
	s.Close()
	s.cluster, s.Enabled = 0, false
	s.Profile, s.Metas = p, p.Metas
	s.Proof = Proof{Cert: p.Cert, ClusterID: s.ClusterID}
	// an explicit --cluster-id still applies after the switch
	if s.ClusterID == 0 || strings.HasPrefix(s.Origins["cluster-id"], "profile") {
		s.ClusterID = p.ClusterID
		s.Origins.Set("cluster-id", "profile "+p.Name)
	}
	s.names.forget()
	s.Table = p.Table
	s.Origins.Set("context", "ctx use")
	s.Origins.Set("meta", "profile "+p.Name)
	s.Origins.Set("table", "profile "+p.Name)
	s.Origins.Set("cert", "profile "+p.Name)
	if d, err := duration.Parse(p.Timeout); err == nil {
		s.Timeout = d
		s.Origins.Set("timeout", "profile "+p.Name)
	}
}

// ParseClusterID parses text as a cluster ID. The first parameter names the flag or environment variable that
// supplied the text, and is used in the error message.
func ParseClusterID(setting, text string) (int64, error) {
	id, err := strconv.ParseInt(text, 10, 64)
	if err != nil || id <= 0 {
		return 0, Usagef(setting + " must be a positive number (got " + Quoted(text) + "); cluster info shows the cluster_id")
	}
	return id, nil
}

// Origins maps the name of each session setting to the source of its value, such as a flag or a profile.
type Origins map[string]string

// Set records the source of the named setting.
func (o *Origins) Set(name, origin string) {
	if *o == nil {
		*o = Origins{}
	}
	(*o)[name] = origin
}
