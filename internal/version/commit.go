package version

import (
	"regexp"
	"runtime/debug"
	"strings"
)

// linked is the commit that scripts/setup/link-flags.sh gives to the linker in the project's own builds. It is needed
// because Go records no revision with -buildvcs=false, which is the default in some distributions.
var linked string

// archived is replaced with the commit hash by git archive, as configured in .gitattributes.
const archived = "$Format:%H$"

// commitLen is the number of hash digits that are shown, the same as in Go's pseudo-versions.
const commitLen = 12

// pseudoVersion matches the version that Go assigns to an untagged commit.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)

// Commit returns the revision that the binary was built from, followed by a plus sign if the working tree had
// uncommitted changes. After `go install` of a tagged version, it returns the tag. For a build from a plain
// copy of the files, it returns "unknown".
func Commit() string {
	if linked != "" {
		return linked
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = new(debug.BuildInfo)
	}
	return commitOf(info, archived)
}

func commitOf(info *debug.BuildInfo, archived string) string {
	// check this first: the archive may have been unpacked inside another repository
	if !strings.HasPrefix(archived, "$") {
		return archived[:commitLen]
	}
	revision, changed := "", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value[:min(commitLen, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			changed = "+"
		}
	}
	if revision != "" {
		return revision + changed
	}
	if m := pseudoVersion.FindStringSubmatch(info.Main.Version); m != nil {
		return m[1]
	}
	if strings.HasPrefix(info.Main.Version, "v") {
		return info.Main.Version
	}
	return "unknown"
}
