package ops

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each server has a certificate of its own. The operator is told which, and its end in UTC.
func TestCertificatesAreJudgedServerByServer(t *testing.T) {
	endsIn := func(days int) string {
		return fmt.Sprint("arion_certificate_end_timestamp_seconds ", end.AddDate(0, 0, days).Unix())
	}
	now := healthy(t, end)
	told(t, &now.Nodes[0].Server, endsIn(365))
	told(t, &now.Nodes[1].Server, endsIn(2))
	told(t, now.Metas[2], endsIn(-1))
	requireFindings(t, []string{
		"critical|meta m3|has expired|2024-04-30T12:00:02Z",
		"warning|node n2|expires soon|2024-05-03T12:00:02Z",
	}, Findings(now, now))
}

// A client connects to many servers. The list of those that still need credentials names it once
// for each user that it is taken for.
func TestUnprovenClientsAreListedOnce(t *testing.T) {
	client := func(address, user string) string {
		return fmt.Sprintf("arion_unproven_connections{address=%q,user=%q} 1", address, user)
	}
	now := healthy(t, end)
	told(t, &now.Nodes[0].Server, client("b", "shop"), client("a", "shop"))
	told(t, &now.Nodes[1].Server, client("b", "shop"))
	told(t, now.Metas[0], client("a", "anonymous"))

	found := Findings(now, now)
	require.Len(t, found, 1)
	require.Equal(t, "in the last hour: a as anonymous, a as shop, b as shop", found[0].Evidence)
}

func TestAuthoritiesAndDuplicationCertificatesAreWatched(t *testing.T) {
	sample := func(metric, labels string, days int) string {
		return fmt.Sprintf("%s{%s} %d", metric, labels, end.AddDate(0, 0, days).Unix())
	}
	own := func(days int) string { return sample("arion_certificate_end_timestamp_seconds", "", days) }
	ca := func(role string, days int) string {
		return sample(authorityEndMetric, `name="ca",role="`+role+`"`, days)
	}
	west := func(role string, days int) string {
		return sample(duplicationCertEndMetric, `certs="west",name="east",role="`+role+`"`, days)
	}
	for name, tc := range map[string]struct {
		samples []string
		want    []string // the code, and a part of the advice
	}{
		"all last": {[]string{own(30), ca("issuer", 30), ca("trusted", 30), west("own", 30), west("issuer", 30)}, nil},
		"the CA":   {[]string{own(365), ca("issuer", 29)}, []string{"authority-expiring|replace the CA"}},
		"the CA has expired": {
			[]string{own(365), ca("issuer", -1)}, []string{"authority-expired|replace the CA"}},
		"a certificate that its CA has shortened": {[]string{own(5), ca("issuer", 5)}, []string{
			"certificate-expiring|replace the CA", "certificate-expiring|replace the CA", "authority-expiring|replace"}},
		"a certificate under a lasting CA": {[]string{own(5), ca("issuer", 900)}, []string{
			"certificate-expiring|arion cert node", "certificate-expiring|arion cert node"}},
		"another CA": {[]string{ca("trusted", 5)}, []string{"trusted-authority-expiring|remove it from ca.crt"}},
		"a duplication": {[]string{west("own", 2), west("issuer", 900)}, []string{
			"duplication-certificate-expiring|arion cert client east"}},
		"the CA of a duplication": {[]string{west("own", -1), west("issuer", -1)}, []string{
			"duplication-certificate-expired|replace the CA of the destination"}},
		"the CA of a destination": {[]string{west("trusted", 2)}, []string{
			"trusted-authority-expiring|certs/west/ca.crt"}},
	} {
		t.Run(name, func(t *testing.T) {
			now := healthy(t, end)
			told(t, &now.Nodes[0].Server, tc.samples...)
			told(t, &now.Nodes[2].Server, tc.samples...)
			found := Findings(now, now)
			require.Len(t, found, len(tc.want))
			for i, f := range found {
				code, advice, _ := strings.Cut(tc.want[i], "|")
				require.Equal(t, code, f.Code)
				require.Contains(t, f.Next, advice)
				if f.Subject == "cluster" {
					require.Contains(t, f.Evidence, "it is used on n1, n3")
				}
			}
		})
	}
}
