// Package settings shows what a server is set to over HTTP, in the form that the tools of Pegasus read, and changes what can
// change while it runs. Changes last until the server stops.
package settings

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/obs"
)

// The tools show the settings of sections that they know for the role, and of those the ones with the tag.
const (
	OfReplicas = "pegasus.server"
	OfMetas    = "meta_server"

	mutableTag = "flag_tag::FT_MUTABLE"
)

// Setting is one line of /configs.
type Setting struct {
	Name, Kind, Description string
	Get                     func() string
	Set                     func(text string) error // nil: fixed while the server runs
}

// Pages serves the settings of one server.
type Pages struct {
	section string
	all     []*Setting
	log     *logrus.Entry
}

// New lists the settings of c. Those of live take the place of the ones with the same name, or come after them. The log level
// is always live.
func New(section string, c *config.Config, log *logrus.Entry, live ...*Setting) *Pages {
	p := &Pages{section: section, log: log}
	live = append(live, logLevel(log.Logger))
	effective := c.Effective()
	for _, k := range c.Settings() {
		shown := fmt.Sprint(effective[k.Key])
		p.all = append(p.all, &Setting{
			Name: k.Key, Kind: "string", Description: "cannot be changed while the server is running",
			Get: func() string { return shown },
		})
	}
	for _, s := range live {
		if fixed := p.find(s.Name); fixed != nil {
			*fixed = *s
		} else {
			p.all = append(p.all, s)
		}
	}
	return p
}

// Register adds the paths.
func (p *Pages) Register(h *obs.HTTP) {
	h.Route("/config", "one setting: ?name=X", http.HandlerFunc(p.one))
	h.Route("/configs", "all settings", http.HandlerFunc(p.list))
	h.RouteChange("/updateConfig", "change a run-time setting: ?name=value", http.HandlerFunc(p.change))
}

func (p *Pages) find(name string) *Setting {
	for _, s := range p.all {
		if s.Name == name {
			return s
		}
	}
	return nil
}

func (p *Pages) row(s *Setting) map[string]string {
	tags := ""
	if s.Set != nil {
		tags = mutableTag
	}
	return map[string]string{
		"name": s.Name, "section": p.section, "type": s.Kind, "tags": tags, "description": s.Description, "value": s.Get(),
	}
}

func (p *Pages) one(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Query().Get("name")
	switch s := p.find(name); {
	case name == "":
		http.Error(w, "parameter name is missing", http.StatusBadRequest)
	case s == nil:
		http.Error(w, fmt.Sprintf("there is no setting %q", name), http.StatusNotFound)
	default:
		obs.WriteJSON(w, http.StatusOK, p.row(s))
	}
}

func (p *Pages) list(w http.ResponseWriter, _ *http.Request) {
	all := make(map[string]map[string]string, len(p.all))
	for _, s := range p.all {
		all[s.Name] = p.row(s)
	}
	obs.WriteJSON(w, http.StatusOK, all)
}

// change sets one setting. The answer is in the body, as the tools expect it: a refusal is not a failed request.
func (p *Pages) change(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	if len(q) != 1 {
		http.Error(w, "exactly one name=value is needed", http.StatusBadRequest)
		return
	}
	status := "ERR_OK"
	for name, values := range q {
		if err := p.set(name, values[0]); err != nil {
			status = "ERR_INVALID_PARAMETERS: " + err.Error()
		} else {
			p.log.WithFields(logrus.Fields{"setting": name, "value": values[0]}).Warn("setting changed by an operator")
		}
	}
	obs.WriteJSON(w, http.StatusOK, map[string]string{"update_status": status})
}

func (p *Pages) set(name, text string) error {
	s := p.find(name)
	switch {
	case s == nil:
		return fmt.Errorf("there is no setting %q", name)
	case s.Set == nil:
		return fmt.Errorf("%s cannot be changed while the server is running", name)
	}
	return s.Set(text)
}

func logLevel(log *logrus.Logger) *Setting {
	return &Setting{
		Name: "log.level", Kind: "string", Description: "minimum level that is logged: debug, info, warn, error",
		Get: func() string { return log.GetLevel().String() },
		Set: func(v string) error { return SetLevel(log, v) },
	}
}

// SetLevel takes logrus's names and those of Pegasus (LOG_LEVEL_WARNING). A level that hides errors is refused.
func SetLevel(log *logrus.Logger, text string) error {
	name := strings.TrimPrefix(strings.ToLower(text), "log_level_")
	level, err := logrus.ParseLevel(name)
	if err != nil || level < logrus.ErrorLevel {
		return fmt.Errorf("the log level must be debug, info, warning or error")
	}
	log.SetLevel(level)
	return nil
}
