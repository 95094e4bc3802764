// Package s3 adds support for s3:// URLs to package store. Import it for its side effect. It is a separate
// package so that programs that do not need S3 do not link the S3 client.
package s3

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/arionkv/arion/backup/store"
)

func init() { store.OpenS3 = open }

// bucket is a store.Store that keeps its objects under a prefix in an S3 bucket.
type bucket struct {
	client *minio.Client // uses the URL's region, or queries the server if the URL has none
	// local is a client for the region set in the environment. It is cleared if the bucket turns out to be in
	// another region.
	local  atomic.Pointer[minio.Client]
	keys   *keyChain
	name   string
	prefix string // ends with a slash, or is empty
	// ignoredEndpoint is the result of store.IgnoredEndpoint.
	ignoredEndpoint error
}

const amazon = "https://s3.amazonaws.com"

// open opens s3://BUCKET/PREFIX, which may have the query parameters endpoint and region. It sends no
// request, so a wrong bucket name is only detected on first use.
//
// Credentials are not part of the URL. Each server searches for its own, in this order: the AWS environment
// variables, the MinIO environment variables, the AWS credentials file, and its IAM role.
func open(u *url.URL) (store.Store, error) {
	q := u.Query()
	endpoint := cmp.Or(q.Get("endpoint"), amazon)
	if u.User != nil || strings.Contains(endpoint, "@") {
		return nil, errors.New(
			"the URL must not contain credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY on each server instead")
	}
	for name := range q {
		if name != "endpoint" && name != "region" {
			return nil, fmt.Errorf("%s: unknown option %q; the valid options are endpoint and region", u.Redacted(), name)
		}
	}
	at, err := url.Parse(endpoint)
	if err != nil || at.Host == "" || at.Scheme != "http" && at.Scheme != "https" {
		return nil, fmt.Errorf("invalid endpoint %q: use http://HOST:PORT or https://HOST", endpoint)
	}
	if u.Host == "" {
		return nil, fmt.Errorf("%s has no bucket name; use s3://BUCKET/PREFIX", u)
	}
	transport, err := sharedTransport(at.Scheme == "https")
	if err != nil {
		return nil, err
	}
	b := &bucket{keys: newKeyChain(), name: u.Host, prefix: strings.Trim(u.Path, "/")}
	b.ignoredEndpoint = store.IgnoredEndpoint(u.String())
	o := minio.Options{Secure: at.Scheme == "https", Region: q.Get("region"), Transport: transport, Creds: credentials.New(b.keys)}
	o.Region = cmp.Or(o.Region, s3utils.GetRegionFromURL(*at))
	if b.client, err = newClient(u, at, &o); err != nil {
		return nil, err
	}
	if region := cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")); o.Region == "" && region != "" {
		o.Region = region
		local, err := newClient(u, at, &o)
		if err != nil {
			return nil, err
		}
		b.local.Store(local)
	}
	if b.prefix != "" {
		b.prefix += "/"
	}
	return b, nil
}

// newClient creates a client for the bucket in u. By default the library replaces an Amazon endpoint with a
// dual-stack host name, which a VPC's private DNS does not resolve. newClient makes the library use an
// explicitly configured endpoint as given.
func newClient(u, endpoint *url.URL, o *minio.Options) (*minio.Client, error) {
	c, err := minio.New(endpoint.Host, o)
	if err != nil || u.Query().Get("endpoint") == "" {
		return c, err
	}
	c.SetS3EnableDualstack(strings.Contains(endpoint.Host, ".dualstack."))
	regional := s3utils.GetRegionFromURL(*endpoint) != ""
	if regional && !strings.Contains(u.Host, ".") && !s3utils.IsS3ExpressBucket(u.Host) {
		// Despite its name, this call only pins the host name. It also works for regions that are not in the
		// library's list.
		c.SetS3TransferAccelerate(endpoint.Host)
	}
	return c, nil
}

// Path implements store.Located.
func (b *bucket) Path() string { return b.name + "/" + b.prefix }

// Location implements store.Located.
func (b *bucket) Location() any { return [...]string{b.client.EndpointURL().Host, b.name, b.prefix} }

// failed wraps err with the object's URL, which S3's error messages often omit. If access was denied, it also
// adds which credentials were used. It returns nil if err is nil.
func (b *bucket) failed(name string, err error) error {
	if err == nil {
		return nil
	}
	switch reply := minio.ToErrorResponse(err); {
	case reply.Code == "InvalidObjectState":
		err = fmt.Errorf("%w: restore it with the provider's tools, and check the lifecycle rules", store.ErrCold)
	case reply.StatusCode == http.StatusForbidden, reply.StatusCode == http.StatusUnauthorized:
		err = fmt.Errorf("%w (%s; backups need s3:ListBucket, GetObject, PutObject and DeleteObject)", err, b.keys.describe())
	}
	if b.ignoredEndpoint != nil {
		err = fmt.Errorf("%w (%w)", err, b.ignoredEndpoint)
	}
	return fmt.Errorf("s3://%s/%s%s: %w", b.name, b.prefix, name, err)
}

// do sends a request to the region set in the environment, if any. If the bucket is in another region, do
// retries the request there.
func (b *bucket) do(request func(*minio.Client) error) error {
	if c := b.local.Load(); c != nil {
		if err := request(c); !wrongRegion(err) {
			return err
		}
		b.local.Store(nil)
	}
	return request(b.client)
}

// wrongRegion reports whether S3 may have rejected a request because it was sent to the wrong region. It
// checks only the status code, because the response to a HEAD request has no body.
func wrongRegion(err error) bool {
	status := minio.ToErrorResponse(err).StatusCode
	return status == http.StatusBadRequest || status == http.StatusMovedPermanently
}

// maxSinglePutBytes is the largest object that the library uploads in a single request. The library retries such a
// request only if it can rewind the body, so Put buffers these objects. For larger objects, the library
// buffers each part itself.
const maxSinglePutBytes = 16 << 20

func (b *bucket) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	// A bucket with Object Lock rejects objects and parts that have no checksum. MD5 is the checksum that every
	// server supports.
	options := minio.PutObjectOptions{ContentType: "application/octet-stream", SendContentMd5: true}
	put := func(c *minio.Client, body io.Reader) error {
		_, err := c.PutObject(ctx, b.name, b.prefix+name, body, size, options)
		return err
	}
	if size > maxSinglePutBytes {
		if b.local.Load() != nil { // r can only be read once, so determine the region first
			_, _ = b.Has(ctx, name) // the upload reports any other error
		}
		return b.failed(name, put(cmp.Or(b.local.Load(), b.client), r))
	}
	content := make([]byte, max(size, 0))
	if _, err := io.ReadFull(store.Stoppable(ctx, r), content); err != nil {
		return b.failed(name, err)
	}
	return b.failed(name, b.do(func(c *minio.Client) error { return put(c, bytes.NewReader(content)) }))
}

func (b *bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	body, info, err := b.get(ctx, name)
	if err != nil || info.Size < 0 || info.Size > maxBufferedBytes {
		return body, err
	}
	return &smallObject{ctx: ctx, body: body, reopen: func() (io.ReadCloser, error) {
		body, _, err := b.get(ctx, name)
		return body, err
	}}, nil
}

// get downloads an object with a single unconditional request. It avoids the MinIO library's default reader,
// which sends two requests and fails if the object is replaced between them.
func (b *bucket) get(ctx context.Context, name string) (body io.ReadCloser, info minio.ObjectInfo, err error) {
	err = b.do(func(c *minio.Client) (err error) {
		body, info, _, err = minio.Core{Client: c}.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
		return err
	})
	return body, info, b.failedOrMissing(ctx, name, err)
}

// failedOrMissing is like failed, but wraps store.ErrNotExist if err means that the object does not exist.
func (b *bucket) failedOrMissing(ctx context.Context, name string, err error) error {
	switch reply := minio.ToErrorResponse(err); {
	case reply.Code != minio.NoSuchKey:
		return b.failed(name, err)
	case reply.XMLName.Local == "": // the library reports NoSuchKey for any 404, even one from a proxy
		for o, err := range b.list(ctx, name, "", true) {
			if err != nil {
				return err
			}
			if o.Name == name {
				return b.failed(name, errors.New("the server returned 404 Not Found, although the object appears in the listing"))
			}
		}
	}
	return b.failed(name, store.ErrNotExist)
}

func (b *bucket) Has(ctx context.Context, name string) (bool, error) {
	_, exists, err := b.stat(ctx, name)
	return exists, err
}

// Reusable implements store.Tiered.
func (b *bucket) Reusable(ctx context.Context, name string, size int64) (bool, error) {
	info, exists, err := b.stat(ctx, name)
	archived := isArchiveClass(info.Headers.Get("X-Amz-Storage-Class")) ||
		info.Headers.Get("X-Amz-Archive-Status") != "" // an archive tier of intelligentTiering
	return exists && info.Size == size && !archived, err
}

// intelligentTiering is an S3 storage class whose objects may be moved to cold storage. A bucket listing does
// not show whether an object has been moved.
const intelligentTiering = "INTELLIGENT_TIERING"

// isArchiveClass reports whether objects in the storage class must be restored before they can be read.
// Amazon's GLACIER_IR and Google's ARCHIVE can be read directly.
func isArchiveClass(class string) bool { return class == "GLACIER" || class == "DEEP_ARCHIVE" }

func (b *bucket) stat(ctx context.Context, name string) (info minio.ObjectInfo, exists bool, err error) {
	err = b.do(func(c *minio.Client) (err error) {
		info, err = c.StatObject(ctx, b.name, b.prefix+name, minio.StatObjectOptions{})
		return err
	})
	if reply := minio.ToErrorResponse(err); reply.StatusCode == http.StatusNotFound && reply.Code != minio.NoSuchBucket {
		return info, false, nil
	}
	return info, err == nil, b.failed(name, err)
}

func (b *bucket) Remove(ctx context.Context, name string) error {
	err := b.failedOrMissing(ctx, name, b.do(func(c *minio.Client) error {
		return c.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
	}))
	if errors.Is(err, store.ErrNotExist) { // Google returns this error where Amazon reports success
		return nil
	}
	return err
}
