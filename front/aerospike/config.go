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
	"github.com/arionkv/arion/kv/bins"
)

// getConfig answers get-config. It lists the settings that have a counterpart in Arion.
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
		if t := v.table(cmp.Or(q.namespace(), q.keys["id"])); t != nil {
			return namespaceConfig(t)
		}
		return unknownNamespace
	case "security":
		if f.o.Guard.On() {
			return "enable-quotas=true;session-ttl=" + strconv.Itoa(int(auth.SessionLife.Seconds()))
		}
		return ""
	case "xdr":
		return ""
	}
	return argumentError("context", "is not service, network, namespace, security or xdr")
}

func (s *session) networkConfig() string {
	host, port, _ := net.SplitHostPort(s.front.o.Address)
	return fmt.Sprintf("service.access-address=%s;service.access-port=%s", host, port)
}

// endpoints tells where clients reach this node. With TLS it is the same port.
func (s *session) endpoints(*view, *question) string {
	host, port, _ := net.SplitHostPort(s.front.o.Address)
	text := fmt.Sprintf("service.access-port=%s;service.access-addresses=%s", port, host)
	if s.front.o.TLS != nil {
		text += fmt.Sprintf(";service.tls-access-port=%s;service.tls-access-addresses=%s", port, host)
	}
	return text
}

// namespaceConfig lists the settings of a namespace. Clients take an nsup-period of 0 to mean that
// records cannot expire.
func namespaceConfig(t *mapped) string {
	return fmt.Sprintf("replication-factor=%d;default-ttl=%d;strong-consistency=true;nsup-period=1;max-record-size=%d;storage-engine=device",
		t.Copies, t.DefaultTTL, bins.MaxBytes)
}

// setConfig answers set-config, for the one setting that means the same in Arion. It holds for the whole
// cluster, and is kept.
func (s *session) setConfig(_ *view, q *question) string {
	name := cmp.Or(q.namespace(), q.keys["id"])
	if err := s.front.o.Guard.May(s.who, acl.Metadata, name); err != nil {
		return infoError(aerospike.RoleViolation, err)
	}
	if _, given := q.keys["default-ttl"]; !given || q.keys["context"] != "namespace" {
		return infoError(aerospike.Parameter, "only the default-ttl of a namespace can be set here, use the arion shell for other settings")
	}
	if refusal := q.checkArguments(nil, "context", "namespace", "id", "default-ttl"); refusal != "" {
		return refusal
	}
	seconds, ok := parseSeconds(q.keys["default-ttl"])
	if !ok || seconds > maxTTL {
		return argumentError("default-ttl", "is not a time of up to ten years, such as 3600 or 30d")
	}
	if !nameable(name) {
		return unknownNamespace
	}
	if _, known := s.survey(name); !known {
		return unknownNamespace
	}
	if err := s.front.o.SetSetting(name, "default_ttl", strconv.FormatUint(seconds, 10)); err != nil {
		return infoError(aerospike.ServerError, err)
	}
	s.awaitEverywhere("get-config:context=namespace;namespace="+name, func(config string) bool {
		return config == unknownNamespace || strings.Contains(config, fmt.Sprintf(";default-ttl=%d;", seconds))
	})
	return "ok"
}

// parseSeconds reads a number with an optional unit: s, m, h or d.
func parseSeconds(text string) (seconds uint64, ok bool) {
	unit := uint64(1)
	for suffix, n := range map[string]uint64{"s": 1, "m": 60, "h": 3600, "d": 24 * 3600} {
		if strings.HasSuffix(strings.ToLower(text), suffix) {
			unit, text = n, text[:len(text)-1]
			break
		}
	}
	n, err := strconv.ParseUint(text, 10, 64)
	return n * unit, err == nil && n <= math.MaxUint32
}

// logLevel answers log/0. The server has one level for all that it logs.
func (s *session) logLevel(*view, *question) string {
	return "any:" + strings.ToUpper(s.front.o.Log.Logger.GetLevel().String())
}

// statsOfContext answers get-stats, whose only context is replication to other data centres.
func statsOfContext(_ *session, _ *view, q *question) string {
	if q.keys["context"] != "xdr" {
		return argumentError("context", "is not xdr")
	}
	return ""
}
