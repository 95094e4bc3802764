package ops

import "strings"

// unconvertedRelease is the release whose raft protocol differs from that of all later releases, so that it
// cannot replicate with them.
const unconvertedRelease = "0.1.0"

// convertAdvice is the advice for a cluster that mixes unconvertedRelease with later releases.
const convertAdvice = "stop every server of release " + unconvertedRelease +
	" and start it with the new binary and --convert; " +
	`see "Upgrading with one stop" in docs/reference/retired-builds.md`

// mixedReleases reports servers that run unconvertedRelease in a cluster that also has later releases. It
// lists all such servers, because each must be converted.
func (d *doctor) mixedReleases() {
	var earlier, later []string
	sortIn := func(server, release string) {
		if release == unconvertedRelease {
			earlier = append(earlier, server)
		} else if release != "" {
			later = append(later, server)
		}
	}
	for _, m := range d.now.Metas {
		sortIn("meta "+m.Addr, m.Release)
	}
	for _, n := range d.now.Nodes {
		sortIn("node "+n.Addr, n.Version)
	}
	if len(earlier) > 0 && len(later) > 0 {
		d.find(codeReleasesIncompatible, Warning, "cluster",
			"its servers run releases that cannot replicate with each other, so replicas in the minority never catch up",
			unconvertedRelease+" on "+strings.Join(earlier, ", ")+"; a later release on "+some(later), convertAdvice)
	}
}

// cutOffByRelease reports whether a majority of the meta servers runs a release that cannot replicate with
// m's release.
func (c *Cluster) cutOffByRelease(m *Server) bool {
	others := 0
	for _, other := range c.Metas {
		if other.Release != "" && (other.Release == unconvertedRelease) != (m.Release == unconvertedRelease) {
			others++
		}
	}
	return m.Release != "" && 2*others > len(c.Metas)
}
