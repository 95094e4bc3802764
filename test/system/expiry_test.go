package system

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// awaitFinding waits until doctor reports a finding with this code.
func awaitFinding(t *testing.T, c *cluster.Cluster, a *admin.Admin, code string) (found admin.Finding) {
	c.Eventually("doctor reports "+code, func() error {
		findings, _, err := a.Doctor(t.Context(), 0)
		at := slices.IndexFunc(findings, func(f admin.Finding) bool { return f.Code == code })
		if at < 0 {
			return errors.Join(err, fmt.Errorf("the findings are %v", findings))
		}
		found = findings[at]
		return nil
	})
	return found
}

func TestDoctorWatchesTheCertificateOfAPausedDuplication(t *testing.T) {
	skip.IfShort(t)
	c := cluster.Start(t, cluster.Options{})
	dir := t.TempDir()
	require.NoError(t, cert.Init(dir))
	authority, err := cert.OpenAuthority(dir)
	require.NoError(t, err)
	for _, name := range c.Replicas() {
		for certs, days := range map[string]int{"west": 2, "unused": 1} {
			request := cert.Request{Name: "east", End: time.Now().AddDate(0, 0, days)}
			require.NoError(t, authority.Issue(filepath.Join(c.Dir(name), "certs", certs), request))
		}
	}
	to := setting.Duplication{ID: 1, Metas: c.Metas(), Table: "copy", Certs: "west", Paused: true}
	envs := map[string]string{setting.DuplicateTo: setting.DuplicationsText([]setting.Duplication{to})}
	a := admin.New(c.Connect())
	_, err = a.CreateTable(t.Context(), "t", admin.CreateOptions{Partitions: 2, Envs: envs})
	require.NoError(t, err)

	finding := awaitFinding(t, c, a, "duplication-certificate-expiring")
	require.Contains(t, finding.What, `the certificate "west" of a duplication expires soon`)
	require.Contains(t, finding.Next, "arion cert client east")
}
