package aerospike

import (
	"cmp"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
)

// getConfig handles get-config. It lists the Aerospike settings that have an equivalent in Arion.
func (s *session) getConfig(v *view, q *question) string {
	f := s.front
	service := fmt.Sprintf("cluster-name=%s;node-id=%s;batch-max-requests=%d;enable-health-check=false", f.o.Cluster, f.views.node, maxRows)
	if len(q.keys) == 0 {
		return service + ";" + s.networkConfig()
	}
	switch q.keys["context"] {
	case "service":
		return service
	case "network":
		return s.networkConfig()
	case "namespace":
		return ofCluster((*session).getNamespaceConfig)(s, v, q)
	case "security":
		if f.o.Guard.On() {
			return "enable-quotas=true;session-ttl=" + strconv.Itoa(int(auth.SessionLife.Seconds()))
		}
		return ""
	case "xdr":
		return ""
	}
	return argumentError("context", "must be service, network, namespace, security or xdr")
}

func (s *session) getNamespaceConfig(v *view, q *question) string {
	if t := v.table(cmp.Or(q.namespace(), q.keys["id"])); t != nil {
		return s.front.namespaceConfig(t)
	}
	return unknownNamespace
}

func (s *session) networkConfig() string {
	host, port, _ := net.SplitHostPort(s.front.o.Address)
	return fmt.Sprintf("service.access-address=%s;service.access-port=%s", host, port)
}

// endpoints returns the address at which clients can reach this node. TLS connections use the same port.
func (s *session) endpoints(*view, *question) string {
	host, port, _ := net.SplitHostPort(s.front.o.Address)
	text := fmt.Sprintf("service.access-port=%s;service.access-addresses=%s", port, host)
	if s.front.o.TLS != nil {
		text += fmt.Sprintf(";service.tls-access-port=%s;service.tls-access-addresses=%s", port, host)
	}
	return text
}

// namespaceConfig lists the settings of a namespace. It reports an nsup-period of 1, because clients
// interpret 0 to mean that records cannot expire.
func (f *Front) namespaceConfig(t *mapped) string {
	return fmt.Sprintf("replication-factor=%d;default-ttl=%d;strong-consistency=true;nsup-period=1;max-record-size=%d;storage-engine=device",
		t.Copies, t.DefaultTTL, kv.RecordLimit(f.settingsOf(t).MaxValueSize))
}

// setConfig handles set-config for the settings that have the same meaning in Arion. Changes are persistent
// and apply to the whole cluster.
func (s *session) setConfig(_ *view, q *question) string {
	name := cmp.Or(q.namespace(), q.keys["id"])
	if err := s.front.o.Guard.May(s.who, acl.Metadata, name); err != nil {
		return infoError(aerospike.RoleViolation, err)
	}
	if _, given := q.keys["enable-index"]; given && q.keys["context"] == "namespace" {
		return s.enableSetIndex(q, name)
	}
	change, refusal := s.front.configChangeOf(q)
	if refusal != "" {
		return refusal
	}
	if !nameable(name) {
		return unknownNamespace
	}
	if _, known := s.survey(name); !known {
		return unknownNamespace
	}
	if err := s.front.o.SetSetting(s.who, name, change.setting, strconv.FormatUint(change.value, 10)); err != nil {
		return editAnswer(err)
	}
	s.awaitEverywhere("get-config:context=namespace;namespace="+name, func(config string) bool {
		return config == unknownNamespace || strings.Contains(config, fmt.Sprintf(";%s=%d;", change.name, change.value))
	})
	return "ok"
}

// configChange is a new value for a setting. name is the setting's name in set-config, and setting is the
// name of the equivalent table setting.
type configChange struct {
	name, setting string
	value         uint64
}

// configChangeOf parses the arguments of a set-config command, which may change only one setting.
func (f *Front) configChangeOf(q *question) (c configChange, refusal string) {
	c = configChange{name: "default-ttl", setting: "default_ttl"}
	if _, given := q.keys[c.name]; !given {
		c = configChange{name: "max-record-size", setting: setting.MaxValueSize}
	}
	text, given := q.keys[c.name]
	if !given || q.keys["context"] != "namespace" {
		return c, infoError(aerospike.Parameter, "set-config can only change the default-ttl and max-record-size of a "+
			"namespace; use the arion shell for other settings")
	}
	if refusal := q.checkArguments(nil, "context", "namespace", "id", c.name); refusal != "" {
		return c, refusal
	}
	var ok bool
	if c.setting != setting.MaxValueSize {
		if c.value, ok = parseAmount(text, timeUnits); !ok || c.value > maxTTL {
			return c, argumentError(c.name, "must be a duration of at most ten years, such as 3600 or 30d")
		}
		return c, ""
	}
	c.value, ok = parseAmount(text, sizeUnits)
	if !ok || c.value < bins.MaxBytes || c.value > bins.LargestBytes {
		return c, argumentError(c.name, "must be a size between 1M and 8M")
	}
	return c, ""
}

var (
	timeUnits = map[string]uint64{"s": 1, "m": 60, "h": 3600, "d": 24 * 3600}
	sizeUnits = map[string]uint64{"k": 1 << 10, "m": 1 << 20}
)

// parseAmount parses a number with an optional unit suffix.
func parseAmount(text string, units map[string]uint64) (amount uint64, ok bool) {
	unit := uint64(1)
	for suffix, n := range units {
		if strings.HasSuffix(strings.ToLower(text), suffix) {
			unit, text = n, text[:len(text)-1]
			break
		}
	}
	n, err := strconv.ParseUint(text, 10, 64)
	return n * unit, err == nil && n <= math.MaxUint32
}

// logLevel handles log/0. The server has a single log level, which applies to all messages.
func (s *session) logLevel(*view, *question) string {
	return "any:" + strings.ToUpper(s.front.o.Log.Logger.GetLevel().String())
}

// statsOfContext handles get-stats. The only valid context is xdr (cross-datacentre replication), for which
// the reply is empty.
func statsOfContext(_ *session, _ *view, q *question) string {
	if q.keys["context"] != "xdr" {
		return argumentError("context", "must be xdr")
	}
	return ""
}
