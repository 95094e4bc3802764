package store

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
)

// IgnoredEndpoint returns an error if text is an s3:// URL whose requests may not go where its author means: its
// endpoint is empty or has a path, or it has none although the environment sets one in the way that Amazon's tools
// accept. Such a URL still opens, because existing backups and archives may use it.
func IgnoredEndpoint(text string) error {
	u, _ := url.Parse(text) // Open reports a malformed URL
	if u == nil || u.Scheme != "s3" {
		return nil
	}
	if q := u.Query(); q.Has("endpoint") {
		switch at, _ := url.Parse(q.Get("endpoint")); {
		case q.Get("endpoint") == "":
			return errors.New("the endpoint is empty, which would mean Amazon: give the server's URL, or remove " +
				"endpoint= to use Amazon")
		case at != nil && at.Host != "" && strings.Trim(at.Path, "/") != "":
			return fmt.Errorf("the endpoint's path %q would be ignored: give only the host and port, and name the "+
				"bucket and prefix after s3://", at.Path)
		}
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

// CheckEndpoint refuses to write to s, the store at the given URL, if IgnoredEndpoint makes its server doubtful.
// A location that already holds backups is accepted.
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
