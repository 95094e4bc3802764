package config

import (
	"regexp"
	"slices"
	"strings"
)

// serviceLink matches what follows a Service's name in the variables that Kubernetes sets for that Service.
var serviceLink = regexp.MustCompile(
	`^_(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT(_[0-9]+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)?)=`)

// withoutServiceLinks removes Kubernetes's variables from an environment. For a Service such as arion-meta they look
// like misspelt settings. A Service is recognised by its SERVICE_HOST variable, so ARION_RPC_PORT alone is a typo.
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
