package httpapi

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv"
)

// etag returns the entity tag of a record, which is its version in quotes.
func etag(version uint64) string { return `"` + strconv.FormatUint(version, 10) + `"` }

// entityTags returns the items of a header such as If-Match. An empty header has one, which is empty.
func entityTags(h http.Header, name string) (tags []string) {
	for _, line := range h.Values(name) {
		for tag := range strings.SplitSeq(line, ",") {
			tags = append(tags, strings.TrimSpace(tag))
		}
	}
	return tags
}

// strong removes the marks of weak tags, which If-None-Match ignores.
func strong(tags []string) []string {
	for i, tag := range tags {
		tags[i] = strings.TrimPrefix(tag, "W/")
	}
	return tags
}

// matches reports whether one of the tags stands for a record that has this version.
func matches(tags []string, version uint64) bool {
	return slices.Contains(tags, "*") || slices.Contains(tags, etag(version))
}

func hasPrecondition(r *http.Request) bool {
	return has(r, "If-Match") || has(r, "If-None-Match") || has(r, "If-Unmodified-Since")
}

// addPreconditions turns the headers of a write into conditions. A header that cannot be honoured is
// an error, since the write would otherwise be unconditional.
func addPreconditions(o *operation, h http.Header) error {
	if len(h.Values("If-Unmodified-Since")) > 0 {
		return errInvalid.because("If-Unmodified-Since is not supported; use If-Match with the record's ETag")
	}
	if tags := entityTags(h, "If-None-Match"); len(tags) > 0 {
		if !slices.Equal(tags, []string{"*"}) {
			return errInvalid.because("a write only supports If-None-Match: *, which requires that the record does not exist")
		}
		o.require(kv.IfAbsent)
	}
	tags := entityTags(h, "If-Match")
	if len(tags) == 0 {
		return nil
	}
	o.require(kv.IfExists)
	if slices.Equal(tags, []string{"*"}) {
		return nil
	}
	version, err := strconv.ParseUint(strings.Trim(tags[0], `"`), 10, 64)
	if err != nil || len(tags) > 1 {
		return errInvalid.because(`If-Match on a write must be * or a single ETag, such as "17"`)
	}
	o.requireVersion(version)
	return nil
}
