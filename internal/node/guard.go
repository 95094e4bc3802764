package node

import (
	"errors"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/oidc"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/internal/obs"
)

// strangersInterval spaces the lines that callers without a name can make a server write.
const strangersInterval = time.Second

// OpenGuard sets Guard, with its audit log and metrics. See auth.NewGuard for rules.
func (n *Node) OpenGuard(rules func() *acl.Rules) {
	n.Guard = auth.NewGuard(n.Trust.Required(), rules)
	_, n.Guard.AnonymousPort = n.Config.AnonymousListen()
	n.Guard.IsOutside = n.Onebox.IsOutside
	if n.Trust.Certs != nil {
		n.Guard.Peer = n.Trust.Certs.PeerOf
	}
	log, throttle, verifier := n.log("audit"), obs.NewThrottle(strangersInterval), new(oidc.Verifier)
	n.Guard.Verify = func(p acl.Provider, token string) (auth.Identity, error) {
		id, err := verifier.Verify(p, token)
		if err != nil { // the caller is not told why
			throttle.Log(log.WithField("error", shortened(err.Error())), logrus.InfoLevel, "oidc", "OIDC token refused")
		}
		return id, err
	}
	refused := obs.Registered(n.Registerer(), &refusedServers{last: map[string]time.Time{}})
	n.Guard.Record = func(e auth.Event) {
		refused.observe(e)
		if line := log.WithFields(auditFields(e)); e.Stranger {
			throttle.Log(line, logrus.InfoLevel, strangerKind(e), "administration")
		} else {
			line.Info("administration")
		}
	}
	if console, ok := n.Console.(interface{ AuditTo(func(auth.Event)) }); ok {
		console.AuditTo(n.Guard.Record)
	}
	obs.Registered(n.Registerer(), guardMetrics{n.Guard})
}

// strangerKind throttles failed logins by themselves, so that a stream of other refusals cannot hide them.
func strangerKind(e auth.Event) string {
	if errors.Is(e.Err, secrets.ErrUnproven) {
		return "login"
	}
	return "stranger"
}

func auditFields(e auth.Event) logrus.Fields {
	outcome := "done"
	if e.Err != nil {
		outcome = shortened(e.Err.Error())
	}
	fields := logrus.Fields{
		"user": e.User, "remote": e.Remote, "call": shortened(e.Call), "table": shortened(e.Table),
		"allowed": !e.Refused(), "outcome": outcome,
	}
	if len(e.Settings) > 0 { // not shortened, or harmless names could hide another
		fields["settings"] = strings.Join(e.Settings, ",")
	}
	return fields
}

// shortened bounds a text that a caller has chosen.
func shortened(text string) string { return text[:min(len(text), 1024)] }

var (
	overQuota = prometheus.NewDesc("arion_quota_refusals_total",
		"Requests rejected because a role's quota was exceeded.", nil, nil)
	unproven = prometheus.NewDesc("arion_unproven_connections",
		"Open connections that are served without authentication, for each address seen in the last hour.",
		[]string{"address", "user"}, nil)
)

// guardMetrics is a prometheus.Collector.
type guardMetrics struct{ guard *auth.Guard }

func (guardMetrics) Describe(out chan<- *prometheus.Desc) {
	out <- overQuota
	out <- unproven
}

func (m guardMetrics) Collect(out chan<- prometheus.Metric) {
	out <- prometheus.MustNewConstMetric(overQuota, prometheus.CounterValue, float64(m.guard.OverQuota()))
	for o, open := range m.guard.Unproven() {
		out <- prometheus.MustNewConstMetric(unproven, prometheus.GaugeValue, float64(open), o.Address.String(), o.User)
	}
}
