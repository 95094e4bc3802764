package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// bucket is a Store in a bucket, below a prefix.
type bucket struct {
	client *minio.Client
	name   string
	prefix string // ends with a slash, or is empty
}

const amazon = "https://s3.amazonaws.com"

// openS3 opens s3://BUCKET/PREFIX, with the optional query parameters endpoint and region. It sends
// no request, so a wrong bucket shows only at first use.
//
// Credentials are not part of the URL. Each server looks for its own: in the AWS and then the MinIO
// environment variables, in the AWS credentials file, and finally in its IAM role.
func openS3(u *url.URL) (Store, error) {
	q := u.Query()
	endpoint := cmp.Or(q.Get("endpoint"), amazon)
	if u.User != nil || strings.Contains(endpoint, "@") {
		return nil, errors.New("keys do not belong in the URL: give each server AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	for name := range q {
		if name != "endpoint" && name != "region" {
			return nil, fmt.Errorf("%s: unknown option %q, there are endpoint and region", u.Redacted(), name)
		}
	}
	at, err := url.Parse(endpoint)
	if err != nil || at.Host == "" || at.Scheme != "http" && at.Scheme != "https" {
		return nil, fmt.Errorf("endpoint %q: want http://HOST:PORT or https://HOST", endpoint)
	}
	if u.Host == "" {
		return nil, fmt.Errorf("%s names no bucket: s3://BUCKET/PREFIX", u)
	}
	c, err := minio.New(at.Host, &minio.Options{
		Secure: at.Scheme == "https", Region: q.Get("region"),
		Creds: credentials.NewChainCredentials([]credentials.Provider{
			&credentials.EnvAWS{}, &credentials.EnvMinio{}, &credentials.FileAWSCredentials{}, &credentials.IAM{Client: http.DefaultClient},
		}),
	})
	if err != nil {
		return nil, err
	}
	b := &bucket{client: c, name: u.Host, prefix: strings.Trim(u.Path, "/")}
	if b.prefix != "" {
		b.prefix += "/"
	}
	return b, nil
}

// failed adds the object's URL to err, since S3's messages often lack it, and translates a missing
// key to ErrNotExist. It returns nil for nil.
func (b *bucket) failed(name string, err error) error {
	if err == nil {
		return nil
	}
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		err = ErrNotExist
	}
	return fmt.Errorf("s3://%s/%s%s: %w", b.name, b.prefix, name, err)
}

func (b *bucket) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	_, err := b.client.PutObject(ctx, b.name, b.prefix+name, r, size, minio.PutObjectOptions{ContentType: "application/octet-stream"})
	return b.failed(name, err)
}

func (b *bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	o, err := b.client.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
	if err == nil {
		_, err = o.Stat() // else a missing object shows with the first read only
	}
	if err != nil {
		return nil, b.failed(name, err)
	}
	return o, nil
}

func (b *bucket) Has(ctx context.Context, name string) (bool, error) {
	_, err := b.client.StatObject(ctx, b.name, b.prefix+name, minio.StatObjectOptions{})
	if err != nil && minio.ToErrorResponse(err).StatusCode == http.StatusNotFound {
		return false, nil
	}
	return err == nil, b.failed(name, err)
}

func (b *bucket) List(ctx context.Context, prefix string) (all []Object, err error) {
	for o := range b.client.ListObjects(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: true}) {
		if o.Err != nil {
			return nil, b.failed(prefix, o.Err)
		}
		all = append(all, Object{Name: strings.TrimPrefix(o.Key, b.prefix), Size: o.Size, Modified: o.LastModified})
	}
	return all, nil
}

func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.failed(name, b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{}))
}
