package version

import (
	"regexp"
	"runtime/debug"
	"strings"
)

// linked is set by the linker in the project's own builds, to what scripts/commit.sh prints. Go
// records no revision under -buildvcs=false, which some distributions make the default.
var linked string

// archived is replaced by git archive, as .gitattributes asks.
const archived = "$Format:%H$"

// commitLen is how much of a commit's hash is shown. Go's pseudo-versions have as much.
const commitLen = 12

// pseudoVersion matches the version that Go gives to a commit without a tag.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)

// Commit is the revision the binary was built from, with a plus sign when the tree held changes.
// After `go install` of a tagged version it is that tag. It is "unknown" for a plain copy of the files.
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
	if !strings.HasPrefix(archived, "$") { // first: the archive may have been unpacked in another repository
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
