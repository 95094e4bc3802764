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

// entityTags returns the comma-separated items of a header such as If-Match. A header with an empty value
// yields one empty item.
func entityTags(h http.Header, name string) (tags []string) {
	for _, line := range h.Values(name) {
		for tag := range strings.SplitSeq(line, ",") {
			tags = append(tags, strings.TrimSpace(tag))
		}
	}
	return tags
}

// strong strips the W/ prefix from weak entity tags, in place. If-None-Match does not distinguish between
// weak and strong tags.
func strong(tags []string) []string {
	for i, tag := range tags {
		tags[i] = strings.TrimPrefix(tag, "W/")
	}
	return tags
}

// matches reports whether any of the entity tags matches a record with the given version.
func matches(tags []string, version uint64) bool {
	return slices.Contains(tags, "*") || slices.Contains(tags, etag(version))
}

func hasPrecondition(r *http.Request) bool {
	return has(r, "If-Match") || has(r, "If-None-Match") || has(r, "If-Unmodified-Since")
}

// addPreconditions converts the conditional headers of a write to conditions on o. An unsupported header is
// an error, because ignoring it would make the write unconditional.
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
