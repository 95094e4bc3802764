package store

import (
	"fmt"
	"os"
)

// IgnoredEndpoint returns a warning if the environment sets an S3 endpoint in the way that Amazon's tools accept.
// Arion ignores these variables, because honouring them would redirect the URLs of existing backups.
func IgnoredEndpoint() error {
	for _, name := range []string{"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"} {
		if os.Getenv(name) != "" {
			return fmt.Errorf("%s is ignored: an s3:// URL refers to Amazon unless it has ?endpoint=URL", name)
		}
	}
	return nil
}
