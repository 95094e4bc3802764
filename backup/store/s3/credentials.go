package s3

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// roleTimeout is the timeout for fetching the credentials of an IAM role. On a machine without a role, the
	// metadata service may never respond.
	roleTimeout = 5 * time.Second
	// credentialRetryDelay is the delay before retrying when no source returned new credentials.
	credentialRetryDelay = 10 * time.Second
)

// keyChain returns credentials from the first source that provides them. If no source does, requests are sent
// unsigned, which some servers allow. The MinIO library's own chain does the same, but discards the error
// from each source, so a misconfigured role would show up only as "Access Denied".
type keyChain struct {
	sources []keySource

	mu       sync.Mutex
	current  credentials.Provider // nil while requests are unsigned
	name     string               // name of the current source
	failures []string
	retryAt  time.Time // set while no source returns new credentials
}

type keySource struct {
	name string
	credentials.Provider
}

// lastKeys caches the latest credentials.Value from each credential source, keyed by keySource.origin. Temporary
// credentials are renewed well before they expire. If the renewal fails, the cached credentials remain in use.
// The cache is global because the store is reopened, with a new keyChain, for every shard backup.
var lastKeys sync.Map

// origin returns the source's key in lastKeys: its name plus the AWS environment variables that configure it.
func (s keySource) origin() string {
	variables := slices.DeleteFunc(os.Environ(), func(v string) bool { return !strings.HasPrefix(v, "AWS_") })
	return s.name + "\n" + strings.Join(variables, "\n")
}

// unexpired returns the source's cached temporary credentials, and whether they are still valid.
func (s keySource) unexpired() (credentials.Value, bool) {
	stored, _ := lastKeys.Load(s.origin())
	v, ok := stored.(credentials.Value)
	return v, ok && time.Now().Before(v.Expiration)
}

func newKeyChain() *keyChain {
	c := &keyChain{sources: []keySource{
		{"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", &credentials.EnvAWS{}},
		{"the MINIO_ variables", &credentials.EnvMinio{}},
		{"the credentials file", &credentials.FileAWSCredentials{}},
	}}
	role := &credentials.IAM{Client: &http.Client{Timeout: roleTimeout, Transport: roleTransport{}}}
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		role.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
		c.sources = append(c.sources, keySource{"the web identity role", role})
	case cmp.Or(os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")) != "":
		c.sources = append(c.sources, keySource{"the container's role", role})
	case !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		role.Endpoint = os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT")
		c.sources = append(c.sources, keySource{"the machine's role", role})
	}
	return c
}

// Retrieve implements credentials.Provider.
func (c *keyChain) Retrieve() (credentials.Value, error) { return c.RetrieveWithCredContext(nil) }

// RetrieveWithCredContext implements credentials.Provider.
func (c *keyChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	var found keySource
	var failures []string
	var retryAt time.Time
	value := credentials.Value{SignerType: credentials.SignatureAnonymous}
	for _, s := range c.sources {
		v, err := s.RetrieveWithCredContext(cc)
		if err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
			found, value = s, v
			lastKeys.Store(s.origin(), v)
			break
		}
		if kept, ok := s.unexpired(); ok && err != nil {
			found, value = s, kept
			retryAt = time.Now().Add(min(credentialRetryDelay, time.Until(kept.Expiration)))
			failures = append(failures, fmt.Sprintf("failed to renew the credentials: %v", err))
			break
		}
		_, file := s.Provider.(*credentials.FileAWSCredentials)
		switch {
		case file && errors.Is(err, fs.ErrNotExist) && cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), os.Getenv("AWS_PROFILE")) == "":
		case err != nil:
			failures = append(failures, fmt.Sprintf("%s: %v", s.name, err))
		case v.AccessKeyID != "" || v.SecretAccessKey != "":
			failures = append(failures, s.name+": only one of the access key ID and the secret key is set")
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if found.Provider == nil {
		retryAt = time.Now().Add(credentialRetryDelay)
	}
	c.current, c.name = found.Provider, found.name
	c.failures, c.retryAt = failures, retryAt
	return value, nil
}

// IsExpired implements credentials.Provider.
func (c *keyChain) IsExpired() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil || !c.retryAt.IsZero() {
		return !time.Now().Before(c.retryAt)
	}
	return c.current.IsExpired()
}

// describe returns a message that names the source of the last request's credentials, and lists the sources
// that failed.
func (c *keyChain) describe() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	first := "the credentials are from " + c.name
	if c.current == nil {
		first = "no credentials were found, so the request was not signed"
	}
	return strings.Join(append([]string{first}, c.failures...), "; ")
}
