package store

import (
	"context"
	"fmt"
	"net/url"
	"os"
)

// IgnoredEndpoint returns an error if text is an s3:// URL without an endpoint, although the environment sets one in
// the way that Amazon's tools accept. Honouring these variables would redirect the URLs of existing backups.
func IgnoredEndpoint(text string) error {
	u, _ := url.Parse(text) // Open reports a malformed URL
	if u == nil || u.Scheme != "s3" || u.Query().Get("endpoint") != "" {
		return nil
	}
	for _, name := range []string{"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"} {
		if os.Getenv(name) != "" {
			return fmt.Errorf("%s is set, but a URL without an endpoint refers to Amazon: add ?endpoint=URL for the "+
				"server that you mean, or unset the variable on every server to use Amazon", name)
		}
	}
	return nil
}

// RefuseNew returns the error with which a new location at the given URL is refused, if IgnoredEndpoint has one.
func RefuseNew(text string) error {
	if ignored := IgnoredEndpoint(text); ignored != nil {
		return fmt.Errorf("cannot use %s as a new location: %w", text, ignored)
	}
	return nil
}

// CheckEndpoint refuses to write to s, the store at the given URL, if IgnoredEndpoint makes it doubtful that Amazon is
// meant. A location that already holds backups is accepted.
func CheckEndpoint(ctx context.Context, s Store, text string) error {
	refusal := RefuseNew(text)
	if refusal == nil {
		return nil
	}
	claimed, err := s.Has(ctx, Mark)
	if claimed || err != nil {
		return err
	}
	return refusal
}
