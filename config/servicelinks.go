package config

import (
	"regexp"
	"slices"
	"strings"
)

// serviceLink matches the suffix, after the Service name, of the environment variables that Kubernetes sets
// for a Service.
var serviceLink = regexp.MustCompile(
	`^_(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT(_[0-9]+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)?)=`)

// withoutServiceLinks returns environ without the variables that Kubernetes sets for Services. The variables of
// a Service named arion-meta, for example, would look like misspelt Arion settings. A Service's variables are
// only removed if its NAME_SERVICE_HOST variable is present, so ARION_RPC_PORT on its own is still reported as a
// typo.
func withoutServiceLinks(environ []string) []string {
	kept := slices.Clone(environ)
	for _, entry := range environ {
		name, _, _ := strings.Cut(entry, "=")
		if service, found := strings.CutSuffix(name, "_SERVICE_HOST"); found {
			kept = slices.DeleteFunc(kept, func(entry string) bool {
				rest, found := strings.CutPrefix(entry, service)
				return found && serviceLink.MatchString(rest)
			})
		}
	}
	return kept
}
