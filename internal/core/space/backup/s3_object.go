package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/minio/minio-go/v7"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// Object is one object in an S3-compatible store. Every write is conditional on the object's version, which is its ETag.
type Object struct {
	bucket   *bucket
	unquoted bool // the store takes If-Match only without quotes, as Ceph does
}

// OpenObject returns the object at BUCKET/KEY. It does not access the store yet.
func OpenObject(location string) (*Object, error) {
	b, err := openBucket(location, stallTime)
	if err == nil && b.prefix == "" {
		err = exit.Usage(errors.New("the location is not of the form s3://BUCKET/KEY"), "")
	}
	return &Object{bucket: b}, err
}

// Get returns up to limit bytes of the object, and its version. It reports an absent object as fs.ErrNotExist.
func (o *Object) Get(ctx context.Context, limit int64) (data []byte, version string, err error) {
	body, info, _, err := o.bucket.core.GetObject(ctx, o.bucket.name, o.bucket.prefix, minio.GetObjectOptions{})
	if err == nil {
		defer body.Close()
		data, err = io.ReadAll(io.LimitReader(body, limit))
	}
	return data, info.ETag, o.bucket.explain(err)
}

// Put replaces a version of the object, or creates the object if the version is "". It returns the new version.
func (o *Object) Put(ctx context.Context, data []byte, version string) (string, error) {
	next, err := o.put(ctx, data, version, o.unquoted)
	mayRejectQuotes := minio.ToErrorResponse(err).StatusCode == http.StatusPreconditionFailed && version != "" && !o.unquoted
	if !mayRejectQuotes {
		return next, o.bucket.explain(err)
	}
	if _, now, failed := o.Get(ctx, 0); failed == nil && now == version { // the version matches, so the store rejects the quotes
		const unquoted = true
		next, err = o.put(ctx, data, version, unquoted)
		o.unquoted = err == nil
	}
	return next, o.bucket.explain(err)
}

func (o *Object) put(ctx context.Context, data []byte, version string, unquoted bool) (string, error) {
	opts := minio.PutObjectOptions{DisableContentSha256: true}
	switch {
	case version == "":
		opts.SetMatchETagExcept("*")
	case unquoted:
		ctx = context.WithValue(ctx, unquotedMatch{}, version)
	default:
		opts.SetMatchETag(version)
	}
	info, err := o.bucket.core.PutObject(ctx, o.bucket.name, o.bucket.prefix, bytes.NewReader(data), int64(len(data)), checksum(data), "", opts)
	return info.ETag, err
}

// unquotedMatch sets If-Match without quotes, which minio-go cannot do. The type is also the context key under which a write passes the ETag.
// The request's signature need not cover that header.
type unquotedMatch struct{ next http.RoundTripper }

func (t unquotedMatch) RoundTrip(req *http.Request) (*http.Response, error) {
	if version, ok := req.Context().Value(unquotedMatch{}).(string); ok && req.Method == http.MethodPut {
		req = req.Clone(req.Context())
		req.Header.Set("If-Match", version)
	}
	return t.next.RoundTrip(req)
}
